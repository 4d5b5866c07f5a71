// Feeds events to one operation, and summarizes its requests.

import {
  configuration,
  counts,
  type Operation,
  type Outcome,
  operationId,
  type QuorumAnswer,
  type QuorumAsk,
  type QuorumPolicy,
  quorumPlan,
} from 'meldkit'
import { newerTagged, type Tagged } from './plain-register'

type Input = 'begin' | 'deadline' | 'again' | 'abort' | readonly [from: string, call: number, what: Reply]
type Reply = QuorumAnswer<Tagged> | 'lost' | 'refused unsent'

const moment = { wallMs: 1000, monotonicMs: 0, random: 0 }

/** A version and a value. */
export const tagged = (counter: number, value = counter * 10): Tagged => ({ version: [counter, 'a'], value })
/** Answers of epoch 1. */
export const found = (counter?: number): QuorumAnswer<Tagged> => {
  return { kind: 'found', epoch: 1, found: counter === undefined ? undefined : tagged(counter) }
}
export const stored = { kind: 'stored', epoch: 1, durability: 'durable' } as const
export const refused = { kind: 'refused', epoch: 1, reason: 'It is full.' } as const

/** The options of operations on `x`. The default is three members with R = W = 2. */
export const common = (policy: Partial<QuorumPolicy> = {}, { r = 2, w = 2 } = {}) => ({
  id: operationId('app', 1),
  key: 'x',
  join: newerTagged,
  plan: quorumPlan({
    configuration: configuration(counts(['a', 'b', 'c'], { read: r, write: w })),
    deadlineMs: 500,
    ...policy,
  }),
})

/** Delivers the events. Returns the outcome, and the numbered requests in the form `read a` or `write d for a`. */
export function play<State, Value>(
  operation: Operation<State, QuorumAsk<Tagged>, QuorumAnswer<Tagged>, Value>,
  ...input: readonly Input[]
): { asks: string[]; notes: string[]; outcome: Outcome<Value> | undefined; state: State } {
  const [asks, notes]: [string[], string[]] = [[], []]
  let { initial: state } = operation
  let outcome: Outcome<Value> | undefined
  for (const event of ['begin' as const, ...input]) {
    const step = operation.step(state, eventOf(event))
    state = step.state
    for (const effect of step.effects) {
      if (outcome !== undefined) throw new Error(`After it was done: ${JSON.stringify(effect)}.`)
      if (effect.kind === 'done') outcome = effect.outcome
      if (effect.kind === 'note') notes.push(effect.note)
      if (effect.kind !== 'ask') continue
      const { kind, target } = effect.ask
      asks.push(`${kind} ${effect.to}${target === effect.to ? '' : ` for ${target}`} #${effect.call}`)
    }
  }
  return { asks, notes, outcome, state }
}

function eventOf(input: Input) {
  if (input === 'begin' || input === 'abort') return { ...moment, kind: input } as const
  if (input === 'deadline' || input === 'again') return { ...moment, kind: 'timer', timer: input } as const
  const [from, call, what] = input
  if (typeof what !== 'string') return { ...moment, kind: 'answer', from, call, answer: what } as const
  return { ...moment, kind: 'failure', from, call, isCertain: what === 'refused unsent' } as const
}
