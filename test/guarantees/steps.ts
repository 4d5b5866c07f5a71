// A minimal step context, for testing one part of a node in isolation.

import { noTraffic } from '../../src/protocol/base/traffic'
import type { NodeStart } from '../../src/protocol/kernel/node-event'
import type { StepContext } from '../../src/protocol/kernel/part'
import type { NodeState } from '../../src/protocol/state/node-state'

/** Returns the context of the node `a`, with the state that the tested part needs. */
export function stepContext<Added>(state: Added, more: object = {}): StepContext & NodeState & Added {
  const moment = { wallMs: 1_800_000_000_000, monotonicMs: 0, random: 0 }
  const outbox = { contacts: new Map() }
  const usual = { self: 'a', life: 1, token: 0, saved: 0, effects: [], local: [], damaged: [], outbox, moment }
  return { ...usual, traffic: noTraffic, ...state, ...more } as never
}

/** Removes all effects, and returns the sent messages with their receivers. */
export const takeSent = <Message>({ effects }: StepContext) =>
  effects.splice(0).flatMap(each => (each.kind === 'send' ? [{ ...(each.message as Message), peer: each.to }] : []))

/** Returns a start event with the records that the effects have written. */
export function startAfter({ effects }: StepContext, damaged: readonly string[] = []): NodeStart {
  const records = new Map<string, Uint8Array>()
  for (const effect of effects) {
    if (effect.kind !== 'persist') continue
    if (effect.value === undefined) records.delete(effect.key)
    else records.set(effect.key, effect.value)
  }
  return { records, damaged } as never
}
