/**
 * Assembles one instance of a store's node, with a fixed name and storage session. `supervisor.ts` starts and replaces
 * it.
 */

import { invariant } from '../core/base/error'
import type { OwnPart } from '../node/node'
import type { NodeState } from '../node/node-state'
import { connectionCodec, lastShort } from '../node/wire/connection-codec'
import type { Codecs } from '../node/wire/wire'
import type { Connection, StorageSession } from './adapter'
import { protocol } from './connections/hello'
import type { LinkSetup } from './connections/link'
import { linkLimits } from './connections/link-limits'
import { NodeLinks } from './connections/links'
import { Peers } from './connections/peers'
import type { NodeInstance } from './context'
import { features } from './features'
import type { StoreHost } from './host'
import { nodeMaker } from './make-node'
import type { CredentialsSource } from './options'
import { Disk, type DiskHost, recordsOf } from './persistence/disk'
import { membersFor } from './persistence/own-name'
import type { OwnRoom } from './persistence/own-room'
import { afterTurn, logWarning } from './platform'
import { Shell } from './shell'
import { repeating } from './timers'
import { versionsOf } from './versions'

/** Starts a node with the records of a storage, or with none. Its connections begin with `peers.start`. */
export function startInstance(
  host: StoreHost,
  name: string,
  session: StorageSession | undefined,
  supervisor: DiskHost & OwnRoom,
  previous?: NodeState,
): NodeInstance {
  const { options, plan } = host
  const shell = new Shell(host)
  const peers = new Peers(host, shell)
  const disk = new Disk(session, shell, supervisor)
  if (options.authorize || options.canApply)
    peers.access = new (features.rules.get().RuledAccess)(host, peers, versionsOf(plan))
  const { node, codecs } = nodeMaker(plan, options, session === undefined, peers.access?.changeFilter)
  peers.links = new NodeLinks(linkSetup(host, name, shell, peers, codecs, supervisor))
  const members = membersFor(plan, options, name)
  const actions = options.actions?.serve({ host, name, shell, peers, disk }) as OwnPart | undefined
  shell.start(node({ id: name }, actions), peers, disk, { members, epoch: 0, previous, ...recordsOf(session) })
  return { name, shell, peers, disk }
}

/** A broadcast reaches all its connections before the next one starts, so all stores share this. */
const last = /* @__PURE__ */ lastShort()

function linkSetup(host: StoreHost, name: string, shell: Shell, peers: Peers, codecs: Codecs, own: OwnRoom): LinkSetup {
  const { options, clock, random } = host
  const { store = 'meldkit', credentials = '', connections } = options
  return {
    // The random part distinguishes two stores that share a name by mistake and start in the same millisecond.
    self: { protocol, store, name, life: clock.wallMs() * 1024 + (random() % 1024) },
    own,
    events: peers,
    gate: peers.access?.gate,
    limits: connections ? { ...linkLimits, ...connections } : linkLimits,
    codec: (isShort, tables) => connectionCodec(isShort, last, codecs, tables),
    credentials: connection =>
      typeof credentials === 'string' ? credentials : credentialsFor(connection, credentials, host),
    timers: {
      after: (ms, run) => clock.after(ms, run, false),
      every: (ms, run) => repeating(clock, ms, run),
      nowMs: clock.monotonicMs,
      // More is read once the node has processed what was read.
      soon: run => shell.inbound.idle(() => afterTurn(run)),
    },
  }
}

/**
 * Calls the `credentials` option. If it fails, no hello is sent to a server, which might admit the client as a guest
 * and reject all its pending changes.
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
