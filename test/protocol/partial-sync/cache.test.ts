// A client drops the rows with dots that its confirmed state lacks. If such a row has its own counts, it needs a new
// writer, since its totals would restart at zero.

import { change, merge, orMap, pnCounter, replica, struct, text } from 'meldkit'
import { expect, test } from 'vitest'
import { emptyContext } from '../../../src/clocks/causal-context'
import { shownOf } from '../../../src/protocol/kernel/outbox-context'
import { type Draft, removeUnconfirmed } from '../../../src/protocol/partial-sync/cache'
import { emptyOutboxState } from '../../../src/protocol/state/outbox-state'

const type = orMap(pnCounter())
const [ann] = change(type, replica(type, 'ann'), rows => rows.at('a').increment())

/** Lets a client drop a row with a count of Ann. `past` has the causes that its writer has already declared. */
function afterDrop(of: 'eventual' | 'causal', shown: typeof ann) {
  const draft = {
    ...{ of, maps: [{ of, at: 0, type, cell: Reflect.get(type, 'cell') }], table: [ann.state], kept: new Map() },
    context: {
      ...{ self: 'client', moment: { monotonicMs: 0, random: 7 }, past: ann.seen },
      handover: { found: { writers: [shown] } },
      outbox: { ...emptyOutboxState(), [of]: { follower: { shown } } },
      [of]: { sync: { replica: replica(type, 'confirmed') } },
    },
  } as unknown as Draft
  removeUnconfirmed(draft, () => true)
  expect(draft.table).toEqual([])
  const { context } = draft
  return { keepsWriter: shownOf(context, of).id === shown.id, mayResume: !!context.handover?.found, past: context.past }
}

test('the writer of a dropped count ends, and a new causal writer declares all its causes again', () => {
  expect(afterDrop('causal', ann)).toEqual({ keepsWriter: false, mayResume: false, past: emptyContext() })
  expect(afterDrop('eventual', ann)).toEqual({ keepsWriter: false, mayResume: false, past: ann.seen })
})

test('a writer without counts in the row continues', () => {
  expect(afterDrop('causal', replica(type, 'bob'))).toEqual({ keepsWriter: true, mayResume: true, past: ann.seen })
})

const cards = orMap(struct({ note: text(), votes: pnCounter() }))
const [created] = change(cards, replica(cards, 'ann'), rows => rows.at('a').note.insert(0, 'new'))
const bob = merge(cards, replica(cards, 'bob'), created)

test.each([
  ['text', change(cards, bob, rows => rows.at('a').note.insert(0, 'lost'))[0]],
  ['count', change(cards, bob, rows => rows.at('a').votes.increment())[0]],
])('a row is dropped if confirmed state has its first write, but lacks a later %s', (_, edited) => {
  function rowsLeft(confirmed: typeof bob): number {
    const maps = [{ at: 0, type: cards, cell: Reflect.get(cards, 'cell') }]
    const draft = {
      ...{ of: 'eventual', maps, table: [edited.state], kept: new Map() },
      context: {
        ...{ self: 'client', moment: { monotonicMs: 0, random: 7 } },
        outbox: { ...emptyOutboxState(), eventual: { follower: { shown: confirmed } } },
        eventual: { sync: { replica: confirmed } },
      },
    } as unknown as Draft
    removeUnconfirmed(draft, () => true)
    return draft.table.length
  }
  expect([edited, created].map(rowsLeft)).toEqual([1, 0])
})
