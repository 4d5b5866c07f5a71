/**
 * Assembles one instance of a store's node, with a fixed name and storage session. `supervisor.ts` starts and replaces
 * it.
 */

import {
  type CausalContext,
  contextLeq,
  countDots,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../clocks/causal-context'
import { explained, invariant, show } from '../core/base/error'
import { measureSome } from '../core/base/heap-size'
import type { ChangeFilter } from '../protocol/base/change-filter'
import { classes } from '../protocol/base/data-class'
import type { NodeRequest } from '../protocol/kernel/node-event'
import { byClass, savedOf, shownOf } from '../protocol/kernel/outbox-context'
import type { Slicer } from '../protocol/kernel/slicer'
import type { OwnPart } from '../protocol/node'
import { awaitsServer, heldElsewhere } from '../protocol/outbox/client/queries'
import type { NodeState } from '../protocol/state/node-state'
import { namesHeld } from '../protocol/sync/core/leaf-fields'
import { connectionCodec, lastShort } from '../protocol/wire/connection-codec'
import type { Codecs } from '../protocol/wire/wire'
import { loggedChanges } from '../replica/diff'
import { loggedDeltas } from '../replica/replica'
import { privateMapsIn } from '../runtime/access/private-maps'
import { type Connection, StorageError, type StorageSession } from '../runtime/adapter'
import { protocol } from '../runtime/connections/handshake'
import type { LinkSetup } from '../runtime/connections/link'
import { linkLimits } from '../runtime/connections/link-options'
import { NodeLinks } from '../runtime/connections/links'
import { Peers } from '../runtime/connections/peers'
import type { NodeInstance } from '../runtime/context'
import type { StoreHost } from '../runtime/host'
import type { CredentialsSource } from '../runtime/options'
import { Disk, type DiskHost, recordsOf } from '../runtime/persistence/disk'
import { membersFor, type OwnRoom } from '../runtime/persistence/identity'
import { onDisk } from '../runtime/persistence/on-disk'
import { labelOf, type Plan } from '../runtime/plan'
import { afterTurn, type Clock, logWarning } from '../runtime/platform'
import { Shell } from '../runtime/shell'
import type { StorageStatus } from '../runtime/status'
import { repeating } from '../runtime/timers'
import { features } from './features'
import { nodeMaker } from './make-node'
import { versionsOf } from './versions'

/**
 * Returns the error that a closing store reports for unsaved changes, or undefined if there are none.
 *
 * @param elsewhere the dots of each class that other stores had before the connections closed.
 * @param isOverdue true if the storage fails, or the tab that holds it has not written the changes in time.
 */
export function unsavedError(
  plan: Plan,
  instance: NodeInstance,
  storage: StorageStatus,
  elsewhere: readonly CausalContext[],
  isOverdue: boolean,
): Error | undefined {
  const { name, shell, disk } = instance
  const { state } = shell
  if (storage.kind === 'memory' && !awaitsServer(state)) return undefined
  let writes = 0
  const names: string[] = []
  let isElsewhere = true
  for (const [i, of] of classes.entries()) {
    const replica = shownOf(state, of)
    const known = joinContexts(heldElsewhere(state, plan, of), elsewhere[i] as CausalContext)
    // The final write of a page that was left is not reported as failed.
    const written = storage.kind === 'memory' ? known : disk.found ? savedOf(state, of) : onDisk(instance, of)
    // A store without the lock may leave its changes to its peers, unless it has seen that they do not get saved.
    const safe = disk.found || isOverdue ? written : joinContexts(written, known)
    const missing = subtractContexts(replica.seen, safe)
    const count = countDots(missing)
    if (count === 0) continue
    writes += count
    isElsewhere &&= contextLeq(missing, known)
    const pages = state.outbox[of].follower?.outbox.pages ?? []
    const log = [...loggedDeltas(replica.log), ...pages.map(page => page.delta)]
    const { delta } = loggedChanges(plan[of], replica, subtractContexts(replica.seen, missing), log)
    names.push(...namesHeld(plan[of], delta.state).map(field => show(labelOf(plan, field))))
  }
  if (writes === 0) return undefined
  return new StorageError(
    'failed',
    explained(
      isElsewhere ? 'unsaved-but-sent' : 'unsaved',
      `Store ${show(name)} was closed before ${writes === 1 ? 'a change was' : `${writes} changes were`} saved, ` +
        `in ${names.join(', ')}: ${reasonOf(storage)}. ${
          isElsewhere
            ? 'Other stores have them, so the next sync restores them.'
            : 'Unsaved changes are lost when this process ends. To keep them, ' +
              'save what export() of the closed store returns, and import() it into the store that you open next.'
        }`,
      show(name),
      writes,
      ...names,
      ...Object.values(storage),
    ),
  )
}

function reasonOf(storage: StorageStatus): string {
  if (storage.kind === 'memory') return 'it has no storage, and the server has not received them'
  if (storage.kind === 'failing') {
    const { label, reason } = storage
    // Most storages name themselves in their errors.
    return reason.startsWith(`The storage ${label} `)
      ? reason.replace(/^The/, 'the').replace(/\.$/, '')
      : `the storage ${label} failed with "${reason}"`
  }
  return storage.kind === 'waiting'
    ? `another tab or process holds the storage ${storage.label}`
    : `the storage ${storage.label} did not answer in time`
}

/**
 * Starts a node with the records of a storage, or with none. Its connections begin with `peers.start`.
 *
 * @param previous the state that it merges, by default that of the instance which it replaces.
 */
export function startInstance(
  host: StoreHost,
  name: string,
  session: StorageSession | undefined,
  supervisor: DiskHost & OwnRoom,
  replaced?: NodeInstance,
  slicer?: Slicer,
  previous: NodeState | undefined = replaced?.shell.state,
): NodeInstance {
  const { options, plan } = host
  const shell = new Shell(host)
  const peers = new Peers(host, shell)
  const disk = new Disk(session, shell, supervisor)
  if (session && features.slices.isLoaded())
    shell.encodeInSlices = (...work) => features.slices.get().encodeInSlices(host.clock, ...work)
  const earlier = replaced?.peers.access
  let changeFilter: ChangeFilter | undefined
  if (options.authorize || options.canApply || earlier || privateMapsIn(session).length > 0) {
    const { RuledAccess, SlicedChecks } = features.rules.get()
    const slices = new SlicedChecks(host.clock, shell)
    shell.slices = slices
    peers.access = new RuledAccess(host, peers, versionsOf(plan), shell)
    changeFilter = slices.timed(peers.access.changeFilter)
  }
  const { node, codecs } = nodeMaker(plan, options, session === undefined, changeFilter)
  peers.links = new NodeLinks(linkSetup(host, name, shell, peers, codecs, supervisor))
  const members = membersFor(plan, options, name)
  const actions = options.actions?.serve({ host, name, shell, peers, disk }) as OwnPart | undefined
  shell.start(node({ id: name }, actions), peers, disk, { members, epoch: 0, previous, slicer, ...recordsOf(session) })
  peers.access?.start(disk, earlier?.privateMaps)
  measureSoon(shell, host.clock)
  const lastSaved =
    options.storage && !session ? byClass(of => (replaced ? onDisk(replaced, of) : emptyContext())) : undefined
  return { name, shell, peers, disk, lastSaved }
}

/** A few milliseconds of measuring. */
const partsPerTurn = 1000

/** Measures large data over the next turns. Otherwise the first change would do that at once, for the memory limits. */
function measureSoon(shell: Shell, clock: Clock): void {
  if (shell.isStopped || classes.every(of => measureSome(shownOf(shell.state, of).state, partsPerTurn))) return
  ;(clock.afterTurn ?? afterTurn)(() => measureSoon(shell, clock))
}

/** Stops an instance, and returns the requests that pass its in-memory state to the next one. */
export function retire({ name, shell, peers }: NodeInstance, nextName: string, nowMs: number): readonly NodeRequest[] {
  const withdrawn = shell.resumeRequests()
  // Removes the old name's presence, or the user would appear twice. The next instance sends both updates in one
  // message.
  if (name !== nextName) {
    peers.mute()
    shell.quit()
  }
  const known = shell.parts().flatMap(part => part.handOver?.(shell.state, nowMs) ?? [])
  shell.stop()
  return [...known, ...withdrawn]
}

/**
 * Caches the last encoded message. A broadcast reaches all its connections before the next one starts, so all stores
 * share the cache.
 */
const last = /* @__PURE__ */ lastShort()

function linkSetup(host: StoreHost, name: string, shell: Shell, peers: Peers, codecs: Codecs, own: OwnRoom): LinkSetup {
  const { options, clock, random } = host
  const { store = 'meldkit', credentials = '', connections } = options
  return {
    // The random part distinguishes two stores that share a name by mistake and start in the same millisecond.
    self: { protocol, store, name, life: clock.wallMs() * 1024 + (random() % 1024) },
    own,
    host,
    ownership: host.ownership,
    events: peers,
    gate: peers.access?.gate,
    limits: connections ? { ...linkLimits, ...connections } : linkLimits,
    codec: (level, tables) => connectionCodec(level, last, codecs, tables),
    credentials: connection =>
      typeof credentials === 'string' ? credentials : credentialsFor(connection, credentials, host),
    timers: {
      after: (ms, run) => clock.after(ms, run, false),
      every: (ms, run) => repeating(clock, ms, run),
      nowMs: clock.monotonicMs,
      // Connections read more input only after the node has processed the earlier input.
      soon: run => shell.inbound.idle(() => afterTurn(run)),
    },
  }
}

/**
 * Calls the `credentials` option. If it fails, no handshake is sent to a server, which might admit the client as a
 * guest and reject all its pending changes.
 */
async function credentialsFor(
  { label, isIncoming }: Connection,
  credentials: CredentialsSource,
  { refusals, onError, options }: StoreHost,
): Promise<string> {
  try {
    const text: unknown = await credentials({ refusal: refusals.reasons[label] })
    invariant(
      typeof text === 'string',
      'argument',
      () => `Store: credentials must return a string, got ${typeof text}.`,
    )
    return text
  } catch (error) {
    // Failing is normal offline, so it must not look like an uncaught error.
    if (options.onError) onError(error)
    else logWarning(error)
    if (isIncoming === false) throw error
    return ''
  }
}

/** Writes pending data until none is left or the disk fails. */
export async function saved({ shell, disk }: NodeInstance): Promise<void> {
  // Queued messages may reach the node during a write, so it is flushed after each one.
  for (shell.write(); !disk.isIdle(); shell.write()) await disk.writing
}

/** Returns true if an instance has a database, and its writes still go there. */
export const isSaving = ({ disk }: NodeInstance): boolean =>
  disk.found !== undefined && disk.failure === undefined && !disk.isReleased
