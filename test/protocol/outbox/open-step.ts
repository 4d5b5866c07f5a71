// A started node in the middle of a step, so that a test can set its state and call one function of the protocol.

import { change, lwwMap, replica, struct } from 'meldkit'
import { type CausalContext, emptyContext, rangeContext } from '../../../src/clocks/causal-context'
import { replicaId } from '../../../src/clocks/replica-id'
import { noFields } from '../../../src/protocol/base/field-set'
import { emptyLedger } from '../../../src/protocol/base/ledger'
import { rowsPseudoField } from '../../../src/protocol/base/pseudo-fields'
import type { Traffic } from '../../../src/protocol/base/traffic'
import { followerOf, setContact, setFollower, setOutbox, syncedOf } from '../../../src/protocol/kernel/outbox-context'
import type { StepContext } from '../../../src/protocol/kernel/part'
import type { RowsHooks } from '../../../src/protocol/kernel/row-hooks'
import type { node as kernel } from '../../../src/protocol/node'
import { assumedHello } from '../../../src/protocol/outbox/client/roles'
import { rebuildShown, setReplica } from '../../../src/protocol/outbox/client/shown'
import type { OutboxSettings } from '../../../src/protocol/outbox/common/settings'
import type { Entry } from '../../../src/protocol/state/entry'
import { type Contact, newContact } from '../../../src/protocol/state/outbox-state'
import { withEntry } from '../../../src/protocol/state/pages'
import { copyStream } from '../../../src/protocol/sync/core/stream'
import { copyPeer, type SyncState } from '../../../src/protocol/sync/core/sync-state'
import type { Body, Claim, Follow, Hello, Role } from '../../../src/protocol/wire/outbox-messages'
import { merge } from '../../../src/replica/merge'
import type { AnyCrdt } from '../../../src/types/contract'
import { asClient, type NodeOptions, node } from '../support/full-node'

const Doc = struct({ cells: lwwMap<number>(), other: lwwMap<number>() })
export const type: AnyCrdt = Doc
export const of = 'causal'
export const none = emptyContext()
export const ann = replicaId('ann', 7)
export const noClaim: Claim = { seen: none, ledger: emptyLedger, lacks: noFields }

/** Returns the ids of a range of Ann's changes. */
export const dots = (from: number, to = from) => rangeContext(ann, from, to)
export const reasonFor = (from: number, to = from) => ({ dots: dots(from, to), reason: 'No.', data: ['cells'] })
/** Return the ledgers of a server that has rejected or lost some of Ann's changes. */
export const rejecting = (from: number, to = from) => ({ ...emptyLedger, voids: dots(from, to) })
export const losing = (from: number, to = from) => ({ ...emptyLedger, missingElsewhere: dots(from, to) })
export const someRows = rowsPseudoField(of, 'cells')
export const openSource = { round: 1, isOpen: true, hasHello: true, isMutual: false }
export const asAuthority = { role: 'authority', decides: true } as const
export const followWith = (claim: Partial<Claim> = {}, more: Partial<Follow> = {}): Follow => ({
  ...{ kind: 'follow', round: 4, sessions: { eventual: 0, causal: 0 }, isMutual: false, canReset: true },
  ...{ claims: { eventual: noClaim, causal: { ...noClaim, ...claim } }, hasRepaired: false },
  ...more,
})

let writer = replica(Doc, ann)
/** Ann's changes 1 to 3. */
export const [first, second, third] = ['a', 'b', 'c'].map((key): Entry => {
  const [next, delta] = change(Doc, writer, ({ cells }) => void cells.set(key, 1))
  writer = next
  return { delta, undoes: undefined, isVoid: false }
}) as [Entry, Entry, Entry]

export function openStep(id: string, options: Partial<NodeOptions> = {}) {
  let context!: StepContext
  let settings!: OutboxSettings
  const make = node({ eventual: type, causal: type, strong: [], ...options }) as unknown as ReturnType<typeof kernel>
  const machine = make({ id }, all => ({
    name: 'test',
    afterEvent(step) {
      context = step
      settings = all as OutboxSettings
    },
  }))
  const moment = { wallMs: 1000, monotonicMs: 0, random: 1 }
  machine.step(machine.initial, {
    kind: 'start',
    records: new Map(),
    damaged: [],
    members: [],
    epoch: 0,
    ...moment,
  } as never)
  context.effects.length = 0
  const follower = () => followerOf(context, of)
  return {
    context,
    settings,
    follower,
    connect(peer: string, role: Role, more: Partial<Contact> = {}) {
      const event = { kind: 'connected', peer, hasOutbox: true } as const
      setContact(context, peer, { ...newContact, event, hello: assumedHello(role, role === 'authority'), ...more })
    },
    /** Adds a peer, by default a follower. */
    add(peer: string, hello: Partial<Hello> = {}, event: Partial<Contact['event']> = {}, more: Partial<Contact> = {}) {
      setContact(context, peer, {
        ...newContact,
        event: { kind: 'connected', peer, hasOutbox: true, ...event },
        hello: { ...assumedHello('follower', false), ...hello },
        ...more,
      })
    },
    /** Completes the sync handshake with a peer that has some changes. */
    syncWith(peer: string, seen: CausalContext = none, each: 'eventual' | 'causal' = of) {
      const sync = context[each].sync as SyncState<AnyCrdt>
      const peers = sync.peers.with(peer, copyPeer(peer, { seen, out: copyStream({ life: 1, next: 1 }) }))
      context[each] = { ...context[each], sync: { ...sync, peers } as typeof sync }
    },
    lack: (...lacks: string[]) => void Object.assign(context, { partial: { ...context.partial, lacks } }),
    setTraffic: (more: Partial<Traffic>) => void Object.assign(context, { traffic: { ...context.traffic, ...more } }),
    setRowsHooks(hooks: Partial<RowsHooks>) {
      context.parts = [{ name: 'rows', ...hooks }, ...context.parts]
    },
    wait(ms: number) {
      context.moment = { ...context.moment, monotonicMs: context.moment.monotonicMs + ms }
    },
    /** Adds changes to confirmed state. */
    confirm(...entries: Entry[]) {
      for (const { delta } of entries) setReplica(context, settings[of], merge(type, syncedOf(context, of), delta))
    },
    /** Adds changes to the outbox. */
    enqueue(...entries: Entry[]) {
      for (const entry of entries) setFollower(context, of, { outbox: withEntry(type, follower().outbox, entry) })
      rebuildShown(context, settings[of])
    },
    effects: (kind: string) => context.effects.filter(effect => effect.kind === kind),
    /** Returns the messages of the outbox protocol so far, or those of one kind. */
    sent: (kind?: Body['kind']) =>
      context.effects
        .flatMap(effect =>
          effect.kind === 'send' && 'body' in effect.message ? { to: effect.to, ...(effect.message.body as Body) } : [],
        )
        .filter(body => kind === undefined || body.kind === kind),
  }
}

export type OpenStep = ReturnType<typeof openStep>

/** Returns a client that has completed its handshake with `server`. */
export function openClient(id = 'bob', options: Partial<NodeOptions> = {}): OpenStep {
  const step = openStep(id, { topology: asClient, ...options })
  step.add('server', asAuthority, { role: 'server' }, { source: openSource })
  setOutbox(step.context, { upstream: 'server', round: 1 })
  return step
}

/** Returns the receiver and the kind of each message of the outbox protocol so far. */
export const routesOf = ({ sent }: OpenStep) => sent().map(({ to, kind }) => `${to} ${kind}`)
