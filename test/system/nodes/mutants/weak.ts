// Injected bugs in weak data. Each wraps a correct node.

import { champEach, champGet, champOf, champSet, champUpdate } from 'meldkit'
import type { WeakMessage } from '../../../../src/guarantees/weak/codec'
import { type FieldState, never, type WeakState } from '../../../../src/guarantees/weak/state'
import type { NodeEffect, NodeEvent, NodeState } from '../../../protocol/support/full-node'
import { strict, type WeakClusterOptions } from '../support/weak-cluster'
import { alter } from './alter'

export interface WeakMutant extends WeakClusterOptions {
  readonly name: string
  /** The maximum number of schedules for finding it. */
  readonly within: number
  /** True if only `npm run simulate -- nodes` and long runs search for it. */
  readonly isRare?: boolean
}

type Wrap = NonNullable<WeakClusterOptions['machine']>

const changed = alter<NodeState, NodeEvent, NodeEffect>

/** Alters incoming messages of weak data. */
export const alterMessages = (change: (message: WeakMessage, from: string, state: NodeState) => WeakMessage): Wrap =>
  changed({
    event: (event, state) =>
      event.kind === 'message' && event.message.to === 'weak'
        ? { ...event, message: change(event.message, event.from, state) }
        : event,
  })

/** Alters each incoming slot (the value of one writer). */
const alterSlots = (change: (slot: WeakMessage['news'][number]['slots'][number], from: string) => typeof slot): Wrap =>
  alterMessages((message, from) => ({
    ...message,
    news: message.news.map(({ datum: field, slots }) => ({
      datum: field,
      slots: slots.map(slot => change(slot, from)),
    })),
  }))

/** Alters the weak state after each step. */
export const keeps = (change: (weak: WeakState, before: WeakState) => WeakState): Wrap =>
  changed({
    step: (step, before) => ({ ...step, state: { ...step.state, weak: change(step.state.weak, before.weak) } }),
  })

export const withData = (weak: WeakState, change: (field: FieldState) => FieldState): WeakState => ({
  ...weak,
  data: weak.data.map(change),
})

/** Writes without considering the timestamps of other writers. */
const blind: Wrap = machine => ({
  initial: machine.initial,
  step(state, event) {
    if (event.kind !== 'request') return machine.step(state, event)
    const { self, weak } = state
    const alone = withData(weak, field => {
      const own = champGet(field.slots, self)
      return { ...field, slots: champOf(own === undefined ? [] : [[self, own]]) }
    })
    const step = machine.step({ ...state, weak: alone }, event)
    const data = step.state.weak.data.map((field, at) => {
      const own = champGet(field.slots, self)
      const { slots } = weak.data[at] as FieldState
      return { ...field, slots: own === undefined ? slots : champSet(slots, self, own) }
    })
    return { ...step, state: { ...step.state, weak: { ...step.state.weak, data } } }
  },
})

/** Sends only its own values, and forwards nothing. */
const selfish: Wrap = changed({
  step(step) {
    const effects = step.effects.map(effect => {
      if (effect.kind !== 'send' || effect.message.to !== 'weak') return effect
      const news = effect.message.news.map(({ datum: field, slots }) => ({
        datum: field,
        slots: slots.filter(({ writer }) => writer === step.state.self),
      }))
      return { ...effect, message: { ...effect.message, news } }
    })
    return { ...step, effects }
  },
})

const star = { isStar: true } as const

export const weakMutants: readonly WeakMutant[] = [
  {
    name: 'a value is not refreshed',
    within: 50,
    machine: keeps(weak => withData(weak, field => ({ ...field, repeatMs: never }))),
  },
  {
    name: 'values are not forwarded',
    within: 50,
    ...star,
    machine: selfish,
  },
  {
    name: 'a forwarded value is attributed to its forwarder',
    within: 50,
    ...star,
    machine: alterSlots((slot, from) => ({ ...slot, writer: from })),
  },
  {
    name: 'messages are accepted out of order and from any session',
    within: 3000,
    isRare: true,
    ...strict,
    faults: ['replay', 'crash'],
    machine: alterMessages((message, from, { weak, eventual }) => {
      const { life = 0, heard = 0 } = champGet(weak.peers, from) ?? {}
      return { ...message, session: life, by: eventual.sync.session, number: heard + 1 }
    }),
  },
  {
    name: 'the age of a forwarded value is ignored',
    within: 3000,
    isRare: true,
    ...strict,
    faults: ['crash', 'join'],
    machine: alterSlots(slot => ({ ...slot, ageMs: 0 })),
  },
  {
    name: 'expiry is counted by the wall clock',
    within: 2000,
    isRare: true,
    ...strict,
    faults: ['jump', 'freeze', 'skew'],
    machine: changed({ event: event => ({ ...event, monotonicMs: event.wallMs }) }),
  },
  {
    name: 'a writer ignores the timestamps of other writers',
    within: 300,
    about: ['slide'],
    machine: blind,
  },
  {
    name: 'a new session of a peer is mistaken for the previous one',
    within: 300,
    machine: keeps((weak, before) => {
      let { peers } = weak
      champEach(before.peers, ({ life }, name) => {
        peers = champUpdate(peers, name, peer => peer && { ...peer, life })
      })
      return { ...weak, peers }
    }),
  },
  {
    name: 'a later timestamp is not reported to its writer, and never expires',
    within: 3000,
    isRare: true,
    faults: ['jump', 'crash'],
    machine: changed({
      event(event, { self }) {
        if (event.kind !== 'message' || event.message.to !== 'weak') return event
        const news = event.message.news.map(({ datum: field, slots }) => ({
          datum: field,
          slots: slots.filter(({ writer }) => writer !== self),
        }))
        return { ...event, message: { ...event.message, news } }
      },
      step(step, before) {
        const data = step.state.weak.data.map((field, at) => {
          let { slots } = field
          champEach((before.weak.data[at] as FieldState).slots, (slot, writer) => {
            if (champGet(slots, writer) === undefined) slots = champSet(slots, writer, { ...slot, content: undefined })
          })
          return { ...field, slots }
        })
        return { ...step, state: { ...step.state, weak: { ...step.state.weak, data } } }
      },
    }),
  },
]
