/**
 * A protocol as a pure state machine.
 *
 * Time, random numbers and messages arrive in events. Sends, timers and replies are returned as effects. So steps can
 * be replayed and simulated, and production runs the same code as the simulator. The store or the simulator executes
 * the effects.
 */

/** The result of a step: the next state, and the effects to execute in order. */
export interface Step<State, Effect> {
  readonly state: State
  readonly effects: readonly Effect[]
}

/** A state machine. `step` is pure and never throws: it ignores events that do not apply. */
export interface Machine<State, Event, Effect> {
  readonly initial: State
  readonly step: (state: State, event: Event) => Step<State, Effect>
}

/**
 * Runs a machine over a sequence of events, and returns the final state and all effects.
 *
 * @example
 * ```ts
 * import { type Machine, runMachine } from 'meldkit/quorum'
 *
 * const doorbell: Machine<number, 'ring', string> = {
 *   initial: 0,
 *   step: rings => ({ state: rings + 1, effects: rings === 0 ? ['open'] : [] }),
 * }
 * runMachine(doorbell, ['ring', 'ring']) // => { state: 2, effects: ['open'] }
 * ```
 */
export function runMachine<State, Event, Effect>(
  machine: Machine<State, Event, Effect>,
  events: Iterable<Event>,
  from: State = machine.initial,
): Step<State, Effect> {
  let state = from
  const effects: Effect[] = []
  for (const event of events) {
    const step = machine.step(state, event)
    state = step.state
    for (const effect of step.effects) effects.push(effect)
  }
  return { state, effects }
}
