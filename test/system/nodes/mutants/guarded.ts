// Injected bugs in the handling of read-only peers. Each wraps a correct member.

import { valuesEqual } from '../../../../src/codec/value'
import type { StrongAcceptor } from '../../../../src/guarantees/strong/register/register-value'
import type { StrongAsk, StrongMessage } from '../../../../src/guarantees/strong/wire/messages'
import { isBelow } from '../../../../src/quorum/protocols/acceptor'
import type { NodeEvent, NodeMachine, NodeState } from '../../../protocol/support/full-node'
import { attacking, guardedMembers, isReader } from '../support/guarded'
import type { ClusterMachine, ClusterOptions } from '../support/node-cluster'
import type { QuorumClusterOptions } from '../support/quorum-cluster'
import { guardedQuorum, guardedStrong } from '../support/scenarios'

interface Found {
  readonly name: string
  /** The maximum number of schedules for finding it. */
  readonly within: number
  readonly isRare?: boolean
}

type Wrap = (machine: NodeMachine, id: string) => NodeMachine
type Asked = Extract<StrongMessage, { readonly ask: StrongAsk }>
type Message = Extract<NodeEvent, { kind: 'message' }>

/** Alters the messages that a member receives from non-members. */
const wrong =
  (altered: (event: Message, state: NodeState) => { readonly event?: NodeEvent; readonly state?: NodeState }): Wrap =>
  (machine, id) => ({
    initial: machine.initial,
    step(state, event) {
      if (!guardedMembers.includes(id) || event.kind !== 'message' || guardedMembers.includes(event.from))
        return machine.step(state, event)
      const other = altered(event, state)
      return machine.step(other.state ?? state, other.event ?? event)
    },
  })

/** Returns the request for strong data in a message, if there is one. */
const askedIn = ({ message }: Message): Asked | undefined =>
  message.to === 'strong' && 'ask' in message ? message : undefined

const withAcceptor = (state: NodeState, key: string, acceptor: StrongAcceptor): NodeState => {
  const acceptors = state.strong.acceptors.with(key, acceptor)
  return { ...state, strong: { ...state.strong, acceptors } }
}

/** Answers with the member's own value, as if it was agreed. */
const hasty: Wrap = (machine, id) => ({
  initial: machine.initial,
  step(state, event) {
    const asked = event.kind === 'message' && !guardedMembers.includes(event.from) ? askedIn(event) : undefined
    const held = asked && state.strong.acceptors.get(asked.key)?.value
    const isRead =
      asked !== undefined && (asked.ask.kind === 'prepare' || valuesEqual(held?.rows, asked.ask.value.rows))
    if (event.kind !== 'message' || !guardedMembers.includes(id) || held === undefined || !isRead)
      return machine.step(state, event)
    const { name, ask } = asked
    const accepted = { counter: held.places + 1, proposer: '' }
    const answer =
      ask.kind === 'prepare' ? ({ kind: 'promised', accepted, value: held } as const) : ({ kind: 'accepted' } as const)
    return {
      state,
      effects: [{ kind: 'send', to: event.from, message: { to: 'strong', kind: 'answer', name, answer } }],
    }
  },
})

const strongMistakes: readonly (Found & { readonly wrap: Wrap })[] = [
  {
    name: 'a peer that may not write is promised a ballot',
    within: 100,
    wrap: wrong((event, state) => {
      const { key = '', ask } = askedIn(event) ?? {}
      const held = state.strong.acceptors.get(key)
      if (held === undefined || ask?.kind !== 'prepare' || !isBelow(held.promised, ask.ballot)) return {}
      return { state: withAcceptor(state, key, { ...held, promised: ask.ballot }) }
    }),
  },
  {
    name: 'a member accepts an already held value from any peer',
    within: 4000,
    isRare: true,
    wrap: wrong((event, state) => {
      const { key = '', ask } = askedIn(event) ?? {}
      const held = state.strong.acceptors.get(key)
      if (held === undefined || ask?.kind !== 'accept' || !isBelow(held.promised, ask.ballot)) return {}
      if (ask.ballot.counter > 1000 || !valuesEqual(held.value?.rows, ask.value.rows)) return {}
      return { state: withAcceptor(state, key, { ...held, promised: ask.ballot, accepted: ask.ballot }) }
    }),
  },
  {
    name: 'a member list is trusted from any peer',
    within: 100,
    wrap: wrong(event => (event.message.to === 'members' ? { event: { ...event, from: 'n1' } } : {})),
  },
  { name: 'a member answers a read of a client without a quorum', within: 2000, isRare: true, wrap: hasty },
  {
    name: 'a change of a client is applied although its base is stale',
    within: 600,
    wrap: wrong((event, { strong }) => {
      const asked = askedIn(event)
      const known = asked && strong.hints.get(asked.key)?.promised?.state
      if (known === undefined || asked?.ask.kind !== 'accept' || isReader(event.from)) return {}
      const { ask } = asked
      const writer = asked.name.operation.split('/')[0]
      const own = ask.value.rows.filter(row => row.writer === writer)
      const rows = [...known.rows.filter(row => row.writer !== writer), ...own]
      const value = { ...ask.value, rows, places: known.places + 1 }
      return { event: { ...event, message: { ...asked, ask: { ...ask, value } } } }
    }),
  },
]

export const guardedMutants: readonly (Found & ClusterOptions)[] = strongMistakes.map(({ wrap, ...about }) => ({
  ...guardedStrong,
  ...about,
  parts: {
    ...guardedStrong.parts,
    machine: (machine, id) =>
      wrap(attacking(machine as unknown as NodeMachine, id, 'strong'), id) as unknown as ClusterMachine,
  },
}))

export const guardedQuorumMutants: readonly (Found & QuorumClusterOptions)[] = [
  {
    ...guardedQuorum,
    name: 'a member trusts the read repair of a read-only peer',
    within: 100,
    machine: (machine, id) =>
      wrong(event =>
        event.message.to === 'quorum' && event.message.kind === 'write' ? { event: { ...event, from: 'n1' } } : {},
      )(attacking(machine, id, 'quorum'), id),
  },
]
