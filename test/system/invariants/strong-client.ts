// The invariants of strong clients, and of the members that serve them. The reasons stand at
// the fields, in src/guarantees/strong/state/ and src/guarantees/strong/selections/state.ts.

import { champEntries, champGet } from '../../../src/core/collections/champ'
import { isSameRow } from '../../../src/guarantees/row-log/patch'
import { mapOf } from '../../../src/guarantees/strong/register/register-value'
import type { SelectedRows } from '../../../src/guarantees/strong/selections/selected-rows'
import type { Client, SelectedRegister, WithSelections } from '../../../src/guarantees/strong/selections/state'
import type { RowCall, RowQueue } from '../../../src/guarantees/strong/state/row-state'
import type {
  ClientQueue,
  StrongState,
  StrongWork,
  WithStrong,
} from '../../../src/guarantees/strong/state/strong-state'
import type { FieldUse } from '../../../src/guarantees/strong/wire/messages'
import { has } from '../../../src/protocol/selection/selection'
import type { Version } from '../../../src/protocol/selection/version'
import type { NodeState } from '../../../src/protocol/state/node-state'
import { hasTrueCuts } from './cuts'
import type { Area, Check, Invariants } from './invariant'

type Node = NodeState & Partial<WithStrong & WithSelections>

const ofStrong =
  (holds: (strong: StrongState, node: Node, before: Node) => boolean): Check<Node> =>
  (node, before) =>
    node.strong === undefined || holds(node.strong, node, before)

const ofCall = (holds: (call: RowCall, strong: StrongState, before: Node) => boolean): Check<Node> =>
  ofStrong((strong, _, before) => strong.rows.calls.every(call => holds(call, strong, before)))

/** Returns the work of a register's running and waiting operations. */
const workOn = ({ running, waiting }: StrongState, key: string): StrongWork[] =>
  [...running, ...waiting].flatMap(each => (each.key === key ? each.work : []))

const ofQueue = (holds: (queue: ClientQueue, work: readonly StrongWork[]) => boolean): Check<Node> =>
  ofStrong(strong => [...strong.queues].every(([key, queue]) => holds(queue, workOn(strong, key))))

const ofRowQueue = (holds: (queue: RowQueue, work: readonly StrongWork[], node: Node) => boolean): Check<Node> =>
  ofStrong((strong, node) => [...strong.rows.queues].every(([key, queue]) => holds(queue, workOn(strong, key), node)))

const ofClient =
  (
    holds: (client: Client, peer: string, register: SelectedRegister, node: Node, old?: SelectedRegister) => boolean,
  ): Check<Node> =>
  (node, before) =>
    [...(node.selected ?? [])].every(([key, register]) =>
      [...register.clients].every(([peer, client]) => holds(client, peer, register, node, before.selected?.get(key))),
    )

const areDistinct = (items: readonly unknown[]): boolean => new Set(items).size === items.length

/** A use without keys stands for the whole field. */
const overlap = (a: FieldUse, b: FieldUse): boolean =>
  a.name === b.name && (!a.keys || !b.keys || a.keys.some(key => b.keys!.includes(key)))

const ofCalls = {
  'The first call of each register has begun, and the rest are `waiting`.': ofCall(
    (call, { rows }) =>
      (call.state !== 'waiting') === (call === rows.calls.find(({ request }) => request.key === call.request.key)),
  ),
  '`open` is at least 1 while a call is `asking` with a write.': ofCall(
    call => call.state !== 'asking' || call.ask.write === undefined || call.open > 0,
  ),
  '`since` grows only when all copies of the write have been answered.': ofCall((call, _, before) => {
    const old = before.strong?.rows.calls.find(({ attempt }) => attempt === call.attempt)
    if (old?.since === undefined || call.since! <= old.since) return true
    // The step may have received the answer to one copy.
    return old.open <= (old.state !== 'waiting' && old.ask.write !== undefined ? 1 : 0)
  }),
} satisfies Invariants<Node>

const ofQueues = {
  'Each register has at most one running operation.': ofStrong(({ running }) =>
    areDistinct(running.map(({ key }) => key)),
  ),
  'A client is in `waiting` at most once, and not while it has the turn.': ofQueue(({ waiting, holder }) =>
    areDistinct(waiting.concat(holder ?? []).map(({ from }) => from)),
  ),
  'A client has the turn only while `newest` is known.': ofQueue(
    ({ holder, newest }) => holder === undefined || newest !== undefined,
  ),
  '`newest` is `base` while `made` is empty.': ofQueue(({ base, newest, made }) => made.length > 0 || newest === base),
  '`early` is empty once `newest` is known.': ofQueue(
    ({ early, newest }) => early.length === 0 || newest === undefined,
  ),
  'The timer is set while a client waits or has the turn.': ofQueue(
    ({ isTimed, holder, waiting, made, early, readers }) =>
      isTimed || (holder === undefined && [...waiting, ...made, ...early, ...readers].length === 0),
  ),
  'The register has one operation of the kind `batch` if `batch` has requests, and otherwise none.': ofRowQueue(
    ({ batch }, work, { isRemoved }) =>
      isRemoved || work.filter(({ kind }) => kind === 'batch').length === Math.min(1, batch.length),
  ),
  'No two turns reserve the same row.': ofRowQueue(({ turns }) =>
    turns.every(({ uses }, at) =>
      turns.slice(at + 1).every(other => !uses.some(use => other.uses.some(each => overlap(use, each)))),
    ),
  ),
} satisfies Invariants<Node>

function hasTrueRows(version: Version, { selection, rows }: SelectedRows): boolean {
  const { name, shownType } = selection.set.info
  const wanted = [...champEntries(version.cellsOf(name))].filter(([key, cell]) => has(version, selection, key, cell))
  return (
    wanted.length === rows.size &&
    wanted.every(([key, cell]) => isSameRow(shownType, key, champGet(rows, key), cell, 0))
  )
}

const ofSelections = {
  'Each selection has exactly the rows and the cut that its filter selects in `version`.': ofClient(
    (client, peer, { version }, _, old) =>
      (version === old?.version && client === old.clients.get(peer)) ||
      [...client.selections.values()].every(each => {
        const own = each.base ?? version
        return hasTrueRows(own, each) && hasTrueCuts(own, each.selection)
      }),
  ),
  'Each selection has the name of a map, or of a filter in `filters`.': ofClient(({ selections, filters }) =>
    [...selections.keys()].every(name => name === mapOf(name) || filters.has(name)),
  ),
  'Each client is connected, or is in `renewing`.': ofClient(
    (_, peer, _register, { outbox, renewing }) => outbox.contacts.has(peer) || renewing!.includes(peer),
  ),
  'If `interests` is set, it lists each selection of each client, with its current rights.': ofClient(
    ({ selections }, peer, { interests }) =>
      interests === undefined ||
      [...selections].every(([name, { selection }]) =>
        interests.selections.some(
          each => each.peer === peer && each.name === name && each.selection.rights === selection.rights,
        ),
      ),
  ),
} satisfies Invariants<Node>

export const invariants = { ...ofCalls, ...ofQueues, ...ofSelections }

export const strongClient: Area<Node> = {
  invariants,
  reads: ({ strong, selected, renewing, outbox }) => [strong, selected, renewing, selected && outbox.contacts],
  statedIn: ['guarantees/strong/state/', 'guarantees/strong/selections/state.ts'],
}
