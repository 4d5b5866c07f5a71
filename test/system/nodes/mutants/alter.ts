// The wrapper with which mutants inject bugs into a correct machine.

import type { Machine } from 'meldkit'

interface Step<State, Effect> {
  readonly state: State
  readonly effects: readonly Effect[]
}

/** Returns a wrapper that alters each event before a step, and the result after it. */
export function alter<State, Event, Effect>(hooks: {
  readonly event?: (event: Event, state: State) => Event
  readonly step?: (step: Step<State, Effect>, before: State, event: Event) => Step<State, Effect>
}): (machine: Machine<State, Event, Effect>, id?: string) => Machine<State, Event, Effect> {
  const { event: eventOf = same => same, step: stepOf = same => same } = hooks
  return machine => ({
    initial: machine.initial,
    step(state, event) {
      const altered = eventOf(event, state)
      return stepOf(machine.step(state, altered), state, altered)
    },
  })
}
