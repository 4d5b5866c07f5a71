// Random histories with clients that may not read some fields. Hidden fields never leak and are never emptied, and the
// other fields converge.
// @module-tag slow

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { noFields } from '../../../src/protocol/base/field-set'
import type { Body } from '../../../src/protocol/wire/outbox-messages'
import { byDepth } from '../../support/depth'
import type { NodeEvent } from '../support/full-node'
import { histories, play } from '../support/partial-histories'
import type { Wrap } from '../support/partial-world'

const seed = Number(process.env.MELDKIT_SEED ?? 17)

test.each([
  ['clients receive all fields that they may read, and empty no others', {}],
  ['the same holds with fragments and range comparison', { isFar: true }],
  ['the same holds if a client claims that its partial copy is complete', { liar: 'ann' }],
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

const changed =
  (eventOf: (event: NodeEvent) => NodeEvent): Wrap =>
  ({ initial, step }) => ({ initial, step: (state, event) => step(state, eventOf(event)) })

const received = (bodyOf: (body: Body) => Body): Wrap =>
  changed(event =>
    event.kind === 'message' && event.message.to === 'outbox'
      ? { ...event, message: { to: 'outbox', body: bodyOf(event.message.body) } }
      : event,
  )

const mistakes: readonly (readonly [string, Wrap])[] = [
  [
    'a server sends the hidden fields too',
    changed(event => (event.kind === 'connected' && event.role === 'client' ? { ...event, hidden: [] } : event)),
  ],
  [
    'a client tells its neighbors that it lacks nothing',
    received(body => (body.kind === 'hello' ? { ...body, lacks: { eventual: noFields, causal: noFields } } : body)),
  ],
  [
    'a client keeps its partial copy after gaining a read permission',
    received(body => {
      if (body.kind !== 'answer') return body
      const { eventual, causal } = body.verdicts
      return { ...body, verdicts: { eventual: { ...eventual, action: 'open' }, causal: { ...causal, action: 'open' } } }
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
