// Mutants that miscount answers, by altering the events or effects of a correct operation.

import { failed } from 'meldkit'
import type { Change } from '../support/naive-count'

/** Counts a duplicate answer as that of another replica. */
export const countsTwice: Change = operation => ({
  ...operation,
  step(state, event) {
    const isAgain =
      event.kind === 'answer' && state.slots.some(({ call, state: s }) => call === event.call && s === 'yes')
    const other = isAgain ? state.slots.find(slot => slot.state === 'open') : undefined
    return operation.step(
      state,
      other === undefined ? event : ({ ...event, from: other.at, call: other.call } as typeof event),
    )
  },
})

/** Matches any answer to the open request. */
const takesOtherCalls: Change = operation => ({
  ...operation,
  step(state, event) {
    const slot = event.kind === 'answer' ? state.slots.find(({ at }) => at === event.from) : undefined
    return operation.step(state, slot === undefined ? event : ({ ...event, call: slot.call } as typeof event))
  },
})

/** Configurations change, and an answer of the next one is counted in this one. */
const mixesEpochs: Change = operation => ({
  ...operation,
  step(state, event) {
    if (event.kind !== 'answer') return operation.step(state, event)
    return operation.step(state, { ...event, answer: { ...event.answer, epoch: 2 } })
  },
})

/** Counts a write in memory as durable. */
const countsApplied: Change = operation => ({
  ...operation,
  step(state, event) {
    if (event.kind !== 'answer' || event.answer.kind !== 'stored') return operation.step(state, event)
    return operation.step(state, { ...event, answer: { ...event.answer, durability: 'durable' } })
  },
})

/** Waits for the deadline although all replicas have refused. */
const waitsForNothing: Change = operation => ({
  ...operation,
  step(state, event) {
    const step = operation.step(state, event)
    const isEarly = step.effects.some(effect => effect.kind === 'note' && effect.note === 'impossible early')
    return isEarly ? { state, effects: [] } : step
  },
})

/** Gives up after one refusal, although a quorum is still possible. */
const givesUpEarly: Change = operation => ({
  ...operation,
  step(state, event) {
    return operation.step(state, event.kind === 'failure' ? { ...event, kind: 'abort' } : event)
  },
})

/** Reports a timeout as `failed`, although the write can still appear later. */
const callsTimeoutFailure: Change = operation => ({
  ...operation,
  step(state, event) {
    const step = operation.step(state, event)
    const effects = step.effects.map(effect => {
      if (effect.kind !== 'done' || effect.outcome.kind !== 'unknown') return effect
      const { reason, got = 0 } = effect.outcome
      return { kind: 'done', outcome: failed(reason, { got }) } as const
    })
    return { state: step.state, effects }
  },
})

/** Assumes that a lost request had no effect. */
const takesLostForRefused: Change = operation => ({
  ...operation,
  step(state, event) {
    return operation.step(state, event.kind === 'failure' ? { ...event, isCertain: true } : event)
  },
})

export const countingMutants: Readonly<Record<string, Change>> = {
  'counts one replica twice': countsTwice,
  'takes answers to other calls': takesOtherCalls,
  'mixes epochs': mixesEpochs,
  'counts what is applied as durable': countsApplied,
  'waits for the deadline although impossible': waitsForNothing,
  'gives up although a quorum is left': givesUpEarly,
  'calls a timeout a failure': callsTimeoutFailure,
  'treats a lost request as refused': takesLostForRefused,
}
