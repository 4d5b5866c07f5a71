// Injected bugs in storage, strong data and membership. Each wraps a correct node.

import { operationId, operationIdParts, type ReceiptState } from 'meldkit'
import { writersRecord } from '../../../../src/protocol/replicated/handover'
import { receiptIn } from '../../../../src/protocol/status'
import type { NodeEffect } from '../../../protocol/support/full-node'
import { handing } from '../support/handing'
import type { ClusterEvent, ClusterMachine, ClusterOptions, Parts } from '../support/node-cluster'
import { memberScenario } from '../support/scenarios'
import { alter } from './alter'

export interface NodeMutant extends ClusterOptions {
  readonly name: string
  /** The maximum number of schedules for finding it. */
  readonly within: number
  /** True if only `npm run simulate -- nodes` and long runs search for it. */
  readonly isRare?: boolean
  /** True if a stall does not count as finding it, because correct nodes may stall in this scenario too. */
  readonly mayStall?: boolean
}

type State = ClusterMachine['initial']
type Step = ReturnType<ClusterMachine['step']>

export const changed = alter<State, ClusterEvent, NodeEffect>

/** Treats writes as saved before they are on disk. */
function hasty(isHasty: (key: string) => boolean): NonNullable<Parts['machine']> {
  return machine => ({
    initial: machine.initial,
    step(state, event) {
      let { state: next, effects } = machine.step(state, event)
      for (let i = 0; i < effects.length; i++) {
        const effect = effects[i] as NodeEffect
        if (effect.kind !== 'persist' || !isHasty(effect.key)) continue
        const { wallMs, monotonicMs, random } = event
        const step = machine.step(next, { kind: 'persisted', token: effect.token, wallMs, monotonicMs, random })
        next = step.state
        effects = [...effects, ...step.effects]
      }
      return { state: next, effects }
    },
  })
}

const withMembers = (step: Step, members: State['members']): Step => ({ ...step, state: { ...step.state, members } })
const without = (event: ClusterEvent, isGone: (key: string) => boolean): ClusterEvent =>
  event.kind === 'start' ? { ...event, records: new Map([...event.records].filter(([key]) => !isGone(key))) } : event

/** Splits a transaction on two sets into two changes. */
const split: NonNullable<Parts['machine']> = machine => ({
  initial: machine.initial,
  step(state, event) {
    if (
      event.kind !== 'request' ||
      event.request.kind !== 'change' ||
      event.request.of !== 'eventual' ||
      event.isRetry
    ) {
      return machine.step(state, event)
    }
    const { recipe } = event.request
    const nothing = { add: () => undefined } as never
    const half = (isFirst: boolean) => ({
      ...event,
      request: {
        kind: 'change' as const,
        of: 'eventual' as const,
        recipe: (edit: Parameters<typeof recipe>[0]) =>
          recipe(isFirst ? { items: edit.items, twins: nothing } : { items: nothing, twins: edit.twins }),
      },
    })
    const first = machine.step(state, half(true))
    const second = machine.step(first.state, half(false))
    return {
      state: second.state,
      effects: [...first.effects.filter(({ kind }) => kind !== 'reply'), ...second.effects],
    }
  },
})

/** Deletes the record of adopted writer ids too late. */
const keeping = changed({
  step: step => ({
    ...step,
    effects: step.effects.filter(
      effect => effect.kind !== 'persist' || effect.key !== writersRecord || effect.value !== undefined,
    ),
  }),
})

/** Keeps using writer ids after handing them over. */
const faithful = changed({
  step(step, { eventual }, event) {
    if (event.kind !== 'request' || event.request.kind !== 'leave') return step
    const { id } = eventual.sync.replica
    const { sync } = step.state.eventual
    const replica = { ...sync.replica, id }
    return { ...step, state: { ...step.state, eventual: { ...step.state.eventual, sync: { ...sync, replica } } } }
  },
})

/** Gives each retry a new operation id. */
const freshIds: NonNullable<Parts['machine']> = machine => ({
  initial: machine.initial,
  step(state, event) {
    if (event.kind !== 'request' || event.request.kind !== 'update') return machine.step(state, event)
    const { replica, number } = operationIdParts(event.operation)
    const step = machine.step(state, { ...event, operation: operationId(`${replica} ${event.random}`, number) })
    return step
  },
})

/** Restores the client's operation id in replies. */
const named: NonNullable<Parts['machine']> = (machine, id) => {
  const inner = freshIds(machine, id)
  return {
    initial: inner.initial,
    step(state, event) {
      const step = inner.step(state, event)
      return {
        state: step.state,
        effects: step.effects.map(effect => {
          if (effect.kind !== 'reply') return effect
          const { replica, number } = operationIdParts(effect.operation)
          return { ...effect, operation: operationId(replica.split(' ')[0] as string, number) }
        }),
      }
    },
  }
}

const ackedIsSaved: NonNullable<Parts['receipt']> = (state, operation) => {
  const right = receiptIn(state, operation)
  const { replica, number } = operationIdParts(operation)
  const { sync } = Number(replica.split('#')[1]) % 2 === 0 ? state.eventual : state.causal
  const has = (ids: readonly string[], values: readonly (readonly number[])[]) =>
    (values[ids.indexOf(replica)]?.at(-1) ?? 0) >= number
  const by = [...sync.peers].filter(([, { seen }]) => has(seen.ids, seen.values)).map(([name]) => name)
  return { ...right, by: [...new Set([...by, state.self])] } satisfies ReceiptState
}

/** Two nodes that write much and crash. */
const handedOver: ClusterOptions = { nodes: 2, kinds: ['eventual'], operations: 40, faults: ['crash', 'lost-write'] }

export const nodeMutants: readonly NodeMutant[] = [
  {
    name: 'strong answers leave before they are on disk',
    within: 4000,
    isRare: true,
    kinds: ['strong'],
    operations: 14,
    durationMs: 800,
    faults: ['crash', 'lost-write', 'delay', 'slow'],
    parts: { machine: hasty(key => key.startsWith('strong/')) },
  },
  {
    name: 'a change is reported as saved too early',
    within: 2000,
    isRare: true,
    kinds: ['eventual'],
    parts: { machine: hasty(key => key.startsWith('eventual/')) },
  },
  {
    name: 'what a peer has joined counts as saved there',
    within: 10000,
    isRare: true,
    kinds: ['eventual'],
    operations: 12,
    durationMs: 500,
    faults: ['lost-write', 'crash', 'slow'],
    parts: { receipt: ackedIsSaved },
  },
  {
    name: 'a start reuses the previous incarnation',
    within: 300,
    kinds: ['eventual'],
    parts: {
      machine: changed({ event: event => (event.kind === 'start' ? { ...event, random: 7, monotonicMs: 0 } : event) }),
    },
  },
  {
    name: 'writer ids are adopted before their record is deleted',
    within: 3000,
    isRare: true,
    ...handedOver,
    parts: { machine: machine => handing(keeping(hasty(key => key === writersRecord)(machine, ''), ''), '') },
  },
  {
    name: 'writer ids are used after their handover',
    within: 300,
    ...handedOver,
    parts: { machine: machine => handing(faithful(machine, ''), '') },
  },
  {
    name: 'a retried change is applied twice',
    within: 300,
    kinds: ['causal'],
    parts: {
      machine: changed({
        event: event =>
          event.kind === 'request' && event.request.kind === 'change' ? { ...event, isRetry: false } : event,
      }),
    },
  },
  {
    name: 'a retry counts as a first attempt',
    within: 2000,
    isRare: true,
    kinds: ['strong'],
    operations: 14,
    timeoutMs: 300,
    parts: { machine: changed({ event: event => (event.kind === 'request' ? { ...event, isRetry: false } : event) }) },
  },
  {
    name: 'a retry is an operation of its own',
    within: 1000,
    isRare: true,
    kinds: ['strong'],
    operations: 14,
    timeoutMs: 300,
    parts: { machine: named },
  },
  {
    name: 'two registers are confused',
    within: 100,
    kinds: ['strong'],
    parts: {
      machine: changed({
        event: event =>
          event.kind === 'message' && event.message.to === 'strong' && event.message.kind === 'ask'
            ? { ...event, message: { ...event.message, key: event.message.key === 's' ? 'r' : event.message.key } }
            : event,
      }),
    },
  },
  {
    name: 'an acceptor forgets its votes on restart',
    within: 600,
    isRare: true,
    kinds: ['strong'],
    operations: 12,
    parts: { machine: changed({ event: event => without(event, key => key.startsWith('strong/')) }) },
  },
  {
    name: 'a transaction is two changes',
    within: 300,
    kinds: ['eventual'],
    parts: { machine: split },
  },
  {
    name: 'an effect is joined before its causes',
    within: 300,
    kinds: ['causal'],
    parts: {
      machine: changed({
        event: event =>
          event.kind === 'message' && event.message.to === 'causal' && event.message.sync.kind === 'changes'
            ? { ...event, message: { ...event.message, sync: { ...event.message.sync, from: 0 } } }
            : event,
      }),
    },
  },
  {
    name: 'records are deleted before their replacement is saved',
    within: 6000,
    isRare: true,
    kinds: ['eventual'],
    operations: 12,
    parts: {
      machine: changed({
        step(step, before) {
          const { writing } = step.state.eventual.disk
          if (writing === undefined || writing === before.eventual.disk.writing) return step
          const gone = writing.replaced.map(({ number }): NodeEffect => {
            return { kind: 'persist', token: writing.token, key: `eventual/${number}`, value: undefined }
          })
          return { ...step, effects: [...gone, ...step.effects] }
        },
      }),
    },
  },
  {
    ...memberScenario,
    name: 'members change without a joint epoch',
    within: 1500,
    isRare: true,
    mayStall: true,
    parts: {
      machine: changed({
        step(step) {
          const { members } = step.state
          if (members.next === undefined) return step
          return withMembers(step, { ...members, members: members.next, next: undefined })
        },
      }),
    },
  },
  {
    ...memberScenario,
    // Clients leave their updates to one member, so members seldom ask in an earlier epoch.
    kinds: ['strong', 'members'],
    isContended: true,
    operations: 16,
    name: 'a request of an earlier epoch is answered',
    within: 12_000,
    isRare: true,
    mayStall: true,
    parts: {
      machine: changed({
        event: (event, state) =>
          event.kind === 'message' && event.message.to === 'strong' && event.message.kind === 'ask'
            ? { ...event, message: { ...event.message, epoch: state.members.epoch } }
            : event,
      }),
    },
  },
  {
    ...memberScenario,
    name: 'a joint epoch ends before all registers are carried over',
    within: 1500,
    isRare: true,
    mayStall: true,
    parts: {
      machine: changed({
        step(step) {
          const { move } = step.state.strong
          if (move === undefined || move.left.length < 2) return step
          const carried = [...new Set([...move.carried, ...move.left])].filter(key => key !== '/members')
          const hastily = { ...move, left: ['/members'], carried }
          return { ...step, state: { ...step.state, strong: { ...step.state.strong, move: hastily } } }
        },
      }),
    },
  },
]
