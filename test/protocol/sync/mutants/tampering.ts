// Hooks that inject bugs into a sync machine, by altering its messages, events or state.

import type { AnyCrdt, SyncEffect, SyncEvent, SyncMachine, SyncMessage, SyncView } from 'meldkit'
import type { SyncState } from '../../../../src/protocol/sync/core/sync-state'
import { inner } from '../support/checks'

type Machine<T extends AnyCrdt> = SyncMachine<T, SyncView<T>>
type Send = Extract<SyncEffect<AnyCrdt>, { kind: 'send' }>
type Incoming = Extract<SyncEvent<AnyCrdt>, { kind: 'message' }>
type Of<Kind extends SyncMessage['kind']> = Extract<SyncMessage, { kind: Kind }>

export interface Tampering {
  /** Replaces or drops an incoming message. */
  readonly receive?: (state: SyncState<AnyCrdt>, message: SyncMessage, from: string) => SyncMessage | undefined
  /** Replaces an event. */
  readonly event?: (state: SyncState<AnyCrdt>, event: SyncEvent<AnyCrdt>) => SyncEvent<AnyCrdt>
  /** Adds events after each event. */
  readonly besides?: (
    state: SyncState<AnyCrdt>,
    event: SyncEvent<AnyCrdt>,
    effects: readonly SyncEffect<AnyCrdt>[],
  ) => readonly SyncEvent<AnyCrdt>[]
  /** Replaces the state after a step. */
  readonly state?: (
    after: SyncState<AnyCrdt>,
    event: SyncEvent<AnyCrdt>,
    before: SyncState<AnyCrdt>,
  ) => SyncState<AnyCrdt>
  /** Replaces an outgoing message. */
  readonly send?: (
    message: SyncMessage,
    state: SyncState<AnyCrdt>,
    event: SyncEvent<AnyCrdt>,
    to: string,
    effects: readonly SyncEffect<AnyCrdt>[],
  ) => SyncMessage | undefined
  /** Adds outgoing messages. */
  readonly more?: (event: SyncEvent<AnyCrdt>, before: SyncState<AnyCrdt>, after: SyncState<AnyCrdt>) => readonly Send[]
}

export function tampered(tampering: Tampering): <T extends AnyCrdt>(machine: Machine<T>) => Machine<T> {
  return given => {
    const machine = given as unknown as Machine<AnyCrdt>
    const once = (view: SyncView<AnyCrdt>, received: SyncEvent<AnyCrdt>): ReturnType<Machine<AnyCrdt>['step']> => {
      const before = inner(view)
      const event = changed(tampering, before, received)
      if (event === undefined) return { state: view, effects: [] }
      const step = machine.step(view, event)
      const after = inner(step.state)
      const state = tampering.state?.(after, event, before) ?? after
      const effects = step.effects.flatMap(effect => {
        if (effect.kind !== 'send' || tampering.send === undefined) return [effect]
        const message = tampering.send(effect.message, after, event, effect.to, step.effects)
        return message === undefined ? [] : [{ ...effect, message }]
      })
      return { state, effects: [...effects, ...(tampering.more?.(event, before, after) ?? [])] }
    }
    const wrong: Machine<AnyCrdt> = {
      initial: machine.initial,
      step(view, event) {
        let { state, effects } = once(view, event)
        for (const more of tampering.besides?.(inner(state), event, effects) ?? []) {
          const next = once(state, more)
          state = next.state
          effects = [...effects, ...next.effects]
        }
        return { state, effects }
      },
    }
    return wrong as unknown as typeof given
  }
}

function changed(
  { receive: hear, event }: Tampering,
  before: SyncState<AnyCrdt>,
  given: SyncEvent<AnyCrdt>,
): SyncEvent<AnyCrdt> | undefined {
  if (event !== undefined) return event(before, given)
  if (hear === undefined || given.kind !== 'message') return given
  const message = hear(before, given.message, given.from)
  return message && ({ ...given, message } satisfies Incoming)
}

/** Alters incoming messages of one kind. */
export function onReceive<Kind extends SyncMessage['kind']>(
  kind: Kind,
  change: (message: Of<Kind>, state: SyncState<AnyCrdt>, from: string) => SyncMessage | undefined,
): Tampering {
  return {
    receive: (state, message, from) => (message.kind === kind ? change(message as Of<Kind>, state, from) : message),
  }
}

/** Alters outgoing messages of one kind. */
export function onSend<Kind extends SyncMessage['kind']>(
  kind: Kind,
  change: (
    message: Of<Kind>,
    state: SyncState<AnyCrdt>,
    effects: readonly SyncEffect<AnyCrdt>[],
  ) => SyncMessage | undefined,
): Tampering {
  return {
    send: (message, state, _event, _to, effects) =>
      message.kind === kind ? change(message as Of<Kind>, state, effects) : message,
  }
}
