// What holds in the state of strong clients, and of the members that serve them, after each step. The reasons stand at
// the fields, in src/guarantees/strong/state/ and src/guarantees/strong/selections/state.ts.

import { champEntries, champGet } from '../../../src/core/collections/champ'
import { isSameRow } from '../../../src/guarantees/row-log/patch'
import { mapOf } from '../../../src/guarantees/strong/register/register-value'
import { isSameState } from '../../../src/guarantees/strong/register/state-diff'
import type { Client, SelectedRegister, WithSelections } from '../../../src/guarantees/strong/selections/state'
import type { RowCall, RowQueue } from '../../../src/guarantees/strong/state/row-state'
import type { ClientQueue, StrongState, StrongWork, WithStrong } from '../../../src/guarantees/strong/state/strong-state'
import { votersOf } from '../../../src/protocol/base/members'
import { has } from '../../../src/protocol/selection/selection'
import type { NodeState } from '../../../src/protocol/state/node-state'
import { hasTrueCounts } from './counts'
import type { Area, Check, Invariants } from './invariant'

type Node = NodeState & Partial<WithStrong & WithSelections>

const ofStrong =
  (holds: (strong: StrongState, node: Node, before: Node) => boolean): Check<Node> =>
  (node, before) =>
    node.strong === undefined || holds(node.strong, node, before)

const ofCall = (holds: (call: RowCall, strong: StrongState, node: Node, before: Node) => boolean): Check<Node> =>
  ofStrong((strong, node, before) => strong.rows.calls.every(call => holds(call, strong, node, before)))

/** Returns the work of a register's running and waiting operations. */
const workOn = ({ running, waiting }: StrongState, key: string): StrongWork[] =>
  [...running, ...waiting].flatMap(each => (each.key === key ? each.work : []))

const ofQueue = (holds: (queue: ClientQueue, work: readonly StrongWork[]) => boolean): Check<Node> =>
  ofStrong(strong => [...strong.queues].every(([key, queue]) => holds(queue, workOn(strong, key))))

const ofRowQueue = (holds: (queue: RowQueue, work: readonly StrongWork[], node: Node) => boolean): Check<Node> =>
  ofStrong((strong, node) => [...strong.rows.queues].every(([key, queue]) => holds(queue, workOn(strong, key), node)))

const ofClient =
  (holds: (client: Client, peer: string, register: SelectedRegister, node: Node, old?: SelectedRegister) => boolean): Check<Node> =>
  (node, before) =>
    [...(node.selected ?? [])].every(([key, register]) =>
      [...register.clients].every(([peer, client]) => holds(client, peer, register, node, before.selected?.get(key))),
    )

const areDistinct = (items: readonly unknown[]): boolean => new Set(items).size === items.length

const ofCalls = {
  'The first call of each register has begun, and all others are `waiting`.': ofCall(
    (call, { rows }) =>
      (call.state !== 'waiting') === (call === rows.calls.find(({ request }) => request.key === call.request.key)),
  ),
  'A register with calls has no read or update in `running` or `waiting`.': ofCall(({ request }, strong) =>
    workOn(strong, request.key).every(({ kind }) => kind !== 'read' && kind !== 'update'),
  ),
  '`to` is a member.': ofCall((call, _, { members }) => call.state !== 'asking' || votersOf(members).includes(call.to)),
  'While a member has the write of a call, `open` is at least 1.': ofCall(
    call => call.state !== 'asking' || call.ask.write === undefined || call.open > 0,
  ),
  '`since` does not grow while an earlier copy of the write is open.': ofCall((call, _, _node, before) => {
    const old = before.strong?.rows.calls.find(({ attempt }) => attempt === call.attempt)
    const isAnswered = old?.state !== 'waiting' && old?.ask.write !== undefined
    return old?.since === undefined || old.open - Number(isAnswered) <= 0 || call.since! <= old.since
  }),
} satisfies Invariants<Node>

const ofQueues = {
  'Each register has at most one running operation.': ofStrong(({ running }) => areDistinct(running.map(({ key }) => key))),
  'A client has at most one request in `waiting`, `early` and `readers` together.': ofQueue(({ waiting, early, readers }) =>
    areDistinct([...waiting, ...early, ...readers].map(({ from }) => from)),
  ),
  'A client has the turn only while `newest` is known.': ofQueue(
    ({ holder, newest }) => holder === undefined || newest !== undefined,
  ),
  '`newest` is `base` while `made` is empty.': ofQueue(({ base, newest, made }) => made.length > 0 || newest === base),
  '`early` is empty once `newest` is known.': ofQueue(({ early, newest }) => early.length === 0 || newest === undefined),
  'The timer is set while the queue has a client.': ofQueue(
    ({ isTimed, holder, waiting, made, early, readers }) =>
      isTimed || (holder === undefined && [...waiting, ...made, ...early, ...readers].length === 0),
  ),
  'The register has exactly one operation of kind `batch` while this is not empty, and otherwise none.': ofRowQueue(
    ({ batch }, work, { isRemoved }) => isRemoved || work.filter(({ kind }) => kind === 'batch').length === Math.min(1, batch.length),
  ),
  'Each client has at most one waiting request.': ofRowQueue(({ waiting }) => areDistinct(waiting.map(({ from }) => from))),
  'X turns': ofRowQueue(({ turns }) => areDistinct(turns.map(({ from }) => from))),
} satisfies Invariants<Node>

const ofSelections = {
  'Each selection has exactly the rows and the total that its filter selects in `version`.': ofClient(
    ({ selections }, peer, { version }, _, old) =>
      [...selections].every(([name, own]) => {
        const { selection, rows } = own
        const { info } = selection.set
        const wanted = [...champEntries(version.cellsOf(info.name))].filter(([key, cell]) => has(version, selection, key, cell))
        return (
          wanted.length === rows.size &&
          wanted.every(([key, cell]) => isSameRow(info.shownType, key, champGet(rows, key), cell, 0)) &&
          hasTrueCounts(version, selection)
        )
      }),
  ),
  'Each selection has the name of a map, or of a filter in `filters`.': ofClient(({ selections, filters }) =>
    [...selections.keys()].every(name => name === mapOf(name) || filters.has(name)),
  ),
  'Each client is connected, or is in `renewing`.': ofClient(
    (_, peer, _register, { outbox, renewing, self }) => outbox.contacts.has(peer) || renewing!.includes(peer),
  ),
  'If `interests` is set, it lists each selection of each client, with its current rights.': ofClient(
    ({ selections }, peer, { interests }) =>
      interests === undefined ||
      [...selections].every(([name, { selection }]) =>
        interests.selections.some(each => each.peer === peer && each.name === name && each.selection.rights === selection.rights),
      ),
  ),
} satisfies Invariants<Node>

export const invariants = { ...ofCalls, ...ofQueues, ...ofSelections }

export const strongClient: Area<Node> = {
  invariants,
  reads: ({ strong, selected, members, outbox }) => [strong, selected, members, selected && outbox.contacts],
  statedIn: ['guarantees/strong/state/', 'guarantees/strong/selections/state.ts'],
}
