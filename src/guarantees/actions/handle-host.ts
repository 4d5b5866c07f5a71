/** Connects the part that runs actions to one node instance of a store. */

import { isPlainObject, type Json } from '../../codec/value'
import { invariant, show } from '../../core/base/error'
import { escapeControls } from '../../core/base/log-text'
import { memoByIdentity } from '../../core/base/memo'
import { didYouMean } from '../../core/base/nearest-name'
import type { Part } from '../../protocol/kernel/part'
import type { OwnPart } from '../../protocol/node'
import { everything, type Grant } from '../../runtime/connections/handshake'
import type { NodeInstance, StoreContext } from '../../runtime/context'
import { membersFor, type OwnRoom, roomNameIn } from '../../runtime/persistence/identity'
import { fieldsWith, shownFields } from '../../runtime/plan'
import { logWarning, soon } from '../../runtime/platform'
import { withProofs } from '../recovery/proofs'
import { callsCode } from '../runtimes'
import { digestOf } from '../strong/register/results'
import { RoomRunTimes } from './handle-run-times'
import { actionsPart, type RunMessage } from './part'
import { withPauseNotices } from './pause-notices'
import type { ActionsHost, CallerRights, Turn, WithActions } from './state'

/** The hooks through which a room server delivers follow-ups (actions scheduled with `later`) to other rooms. */
export interface RoomHooks {
  /** Throws for an invalid name. */
  readonly checkRoom: (room: unknown) => void
  /** Called after the follow-ups for other rooms may have changed. */
  readonly changed: () => void
  /** Set if the room is in an engine. */
  readonly turn: Turn | undefined
}

/** The hooks of each room, by the `peers` option of its store, which the room sets before the store starts. */
export const roomHooks: WeakMap<object, RoomHooks> = /* @__PURE__ */ new WeakMap()

/** Resolves once the codecs of calls are loaded too. */
export async function loaded(): Promise<{ readonly serve: typeof serve }> {
  await callsCode.load()
  return { serve }
}

/** Roles change, so a user with an `id` is recognized by that alone. */
function ownerOf(user: Json | undefined): string {
  const id = isPlainObject(user) ? ((user as { readonly id?: Json }).id ?? user) : user
  return digestOf(id ?? null).digest.join()
}

const rightsIn = /* @__PURE__ */ memoByIdentity((grant: Grant): CallerRights => {
  const { user, read, actions = grant === everything || [], forward } = grant
  return {
    user,
    owner: ownerOf(user),
    actions,
    read: read === true ? undefined : read,
    isTrusted: forward && actions === true,
  }
})

const own: Grant = { ...everything, forward: true, actions: true }

function checkSoleServer({ plan, options }: StoreContext, name: string): void {
  const { engine, peers = [] } = options
  const check = (fact: boolean, problem: string): void => invariant(fact, 'argument', () => `Store: actions ${problem}`)
  check(!engine?.strong && !engine?.relay, 'cannot run with engine.strong or engine.relay. Use rooms with an engine.')
  check(
    !peers.some(({ role }) => role === 'client'),
    'run on the server, but this store connects to one. Use callsOf(store) here.',
  )
  const members = membersFor(plan, options, name)
  const isNeeded = members.length > 0 || fieldsWith(plan, 'strong').length > 0
  check(
    !isNeeded || (members.length === 1 && members[0] === (options.replica ?? name)),
    `need a sole member, got the members ${show(members)}. Pass replica: "server" and members: ["server"].`,
  )
}

/** Returns a function that reports the queue of a store to its observer, once the current step has ended. */
const reporterOf = /* @__PURE__ */ memoByIdentity((context: StoreContext): (() => void) => {
  let isScheduled = false
  let instance: NodeInstance | undefined
  let waiting = 0
  let refused = 0
  function report(): void {
    const { observer, isClosed } = context
    const { heldCount, refusedCount } = context.state<WithActions>().actions
    const held = isClosed ? 0 : heldCount
    if (instance !== context.currentNode()) refused = 0
    instance = context.currentNode()
    for (; waiting < held; waiting++) observer?.waiting?.(1, 'action')
    for (; waiting > held; waiting--) observer?.waiting?.(-1, 'action')
    for (; refused < refusedCount; refused++) observer?.overloaded?.('action')
  }
  return () => {
    if (isScheduled) return
    isScheduled = true
    soon(() => {
      isScheduled = false
      report()
    })
  }
})

/** The limit of logged names, because an action may take the name of its follow-up from a client. */
const warningsMax = 100

/**
 * Returns a function that logs each unknown follow-up once for all rooms. Only the log suggests a name: the failure
 * goes to the caller, who must not learn of other actions.
 */
const followUpWarningOf = /* @__PURE__ */ memoByIdentity((definitions: ActionsHost['definitions']) => {
  const warned = new Set<string>()
  return (action: unknown): void => {
    const name = escapeControls(show(action))
    if (warned.has(name) || warned.size >= warningsMax) return
    warned.add(name)
    logWarning(`Actions: later names the unknown action ${name}.${didYouMean(action, [...definitions.keys()])}`)
  }
})

/** @throws InvariantError `argument` if the options of the store do not allow actions. */
function serve(
  definitions: ActionsHost['definitions'],
  {
    host: context,
    name,
    peers,
    shell,
    disk,
  }: NodeInstance & { readonly host: StoreContext & { readonly supervisor: OwnRoom } },
): OwnPart {
  const { plan, options } = context
  const hooks = options.peers && roomHooks.get(options.peers)
  checkSoleServer(context, name)
  let isNotified = false
  const times = new RoomRunTimes(context.clock, definitions)
  /** Behind a slow batch, the next one waits for a turn of the event loop, so that sockets and timers are served. */
  function queueRun(hasTurn: boolean): void {
    shell.inbound.push(() => {
      const isRun = hasTurn || !times.isSlow()
      if (isRun) isNotified = false
      else void times.awaitTurn().then(() => queueRun(true))
      hooks?.changed()
      const message: RunMessage = { to: 'actions', isRun }
      return { kind: 'message', from: name, message }
    })
  }
  const host: ActionsHost = {
    definitions,
    fields: shownFields(plan.fields),
    rightsOf(peer) {
      if (peer === name) return rightsIn(own)
      const isMet = peers.names.has(peer) && !peers.isUnmet(peer)
      const grant = options.authorize === undefined ? everything : peers.links.to(peer)?.given
      return isMet && grant !== undefined ? rightsIn(grant) : undefined
    },
    room: () => hooks && roomNameIn(context.supervisor.room as string),
    checkRoom(room) {
      invariant(hooks !== undefined, 'argument', () => 'later: a follow-up in another room needs a server of rooms.')
      hooks.checkRoom(room)
    },
    warnOfFollowUp: followUpWarningOf(definitions),
    isStopped: () => context.isClosed || (options.storage !== undefined && disk.found === undefined),
    checkGrowth: bytes => options.rules?.checkGrowth?.(bytes),
    admit: peer => peers.links.to(peer)?.connection.intake?.admitWrite() ?? true,
    cork(peer) {
      const uncork = peers.links.to(peer)?.connection.cork?.()
      // The effects of a step run in a microtask that is queued after this one.
      if (uncork) soon(() => soon(uncork))
    },
    times,
    turn: hooks?.turn,
    report: options.observer && reporterOf(context),
    notify() {
      if (isNotified) return
      isNotified = true
      queueRun(false)
    },
  }
  const part: OwnPart = settings => withPauseNotices(actionsPart(host, settings)) as Part
  if (disk.found === undefined || plan.agreed.length === 0) return part
  const fresh = Uint8Array.from({ length: 16 }, () => context.random() >>> 24)
  const identity = JSON.stringify([name, options.store ?? 'meldkit', hooks && context.supervisor.room])
  return settings => withProofs(part(settings), fresh, identity) as Part
}
