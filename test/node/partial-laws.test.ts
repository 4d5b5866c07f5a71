// Random histories of servers and clients that lack fields: nobody reads what is hidden, nobody empties it, and all have the rest.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { PartialMessage } from '../../src/node/node-message'
import { byDepth } from '../support/depth'
import type { NodeEvent, NodeMachine } from './support/full-node'
import { histories, play } from './support/partial-histories'
import type { Wrap } from './support/partial-world'

const seed = Number(process.env.MELDKIT_SEED ?? 17)

test.each([
  ['clients that lack fields get the rest, and take nothing from others', {}],
  ['also where states travel in fragments, or only where they differ', { isFar: true }],
  ['and no client gets more, or empties anything, that takes its copy for the whole', { liar: 'ann' }],
] as const)(
  '%s',
  (_, options) => {
    fc.assert(
      fc.property(histories, ops => play(ops, options)),
      { numRuns: byDepth(20, 120, 3000), seed },
    )
  },
  600_000,
)

type Step = ReturnType<NodeMachine['step']>

const changed =
  (eventOf: (event: NodeEvent) => NodeEvent, stepOf: (step: Step) => Step = step => step): Wrap =>
  ({ initial, step }) => ({ initial, step: (state, event) => stepOf(step(state, eventOf(event))) })

const tells = (change: (message: PartialMessage, step: Step) => PartialMessage): Wrap =>
  changed(
    event => event,
    step => ({
      ...step,
      effects: step.effects.map(effect =>
        effect.kind === 'send' && effect.message.to === 'partial'
          ? { ...effect, message: change(effect.message, step) }
          : effect,
      ),
    }),
  )

const mistakes: readonly (readonly [string, Wrap])[] = [
  [
    'a server goes by what a client says that it lacks',
    machine =>
      tells(message => ({ ...message, lacks: [] }))(
        changed(event => (event.kind === 'connected' && event.role === 'client' ? { ...event, hidden: [] } : event))(
          machine,
        ),
      ),
  ],
  ['a client says that it lacks nothing', tells(message => ({ ...message, lacks: [] }))],
  [
    'a client passes on the changes of others as if it had all of them',
    tells((message, { state }) => ({
      ...message,
      writers: [...state.eventual.sync.replica.seen.ids, ...state.causal.sync.replica.seen.ids].map(writer => ({
        writer,
        without: message.lacks,
      })),
    })),
  ],
  [
    'a client that may read more goes on with the copy that it has',
    ({ initial, step }) => ({
      initial,
      step: (state, event) =>
        step(state, event.kind === 'connected' && event.role ? { ...event, denied: state.partial.lacks } : event),
    }),
  ],
]

test.each(mistakes)(
  'is found: %s',
  (_, wrap) => {
    const { failed } = fc.check(
      fc.property(histories, ops => play(ops, { wrap })),
      { numRuns: 400, seed, endOnFailure: true },
    )
    expect(failed).toBe(true)
  },
  600_000,
)
