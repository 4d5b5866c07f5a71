// Looking the missing changes up by their dots must give the bytes of a difference to the past state.
// @module-tag slow

import {
  type AnyCrdt,
  change,
  changesSince,
  type Delta,
  decode,
  encode,
  list,
  merge,
  record,
  redo,
  replica,
  struct,
  text,
  undo,
  undoHistory,
} from 'meldkit'
import { expect, test } from 'vitest'
import { diceFrom } from '../../lab/check/support/dice'
import { byDepth } from '../../support/depth'

const Page = struct({ body: text(), tags: list<number>() })
type Page = typeof Page

/** Returns the answers of three writers to each other. They edit, undo, redo, reload, and receive out of order. */
function answers(answering: Page, seed: number): string[] {
  const roll = diceFrom(seed)
  const writers = ['a', 'b', 'c'].map(id => ({ now: replica(Page, id), history: undoHistory(Page) }))
  const deltas: Delta<Page>[] = []
  return Array.from({ length: 120 }, (_, step) => {
    const [one, other] = [writers[roll(3)]!, writers[roll(3)]!]
    const event = roll(10)
    if (event < 3) {
      const [next, delta] = change(Page, one.now, ({ body, tags }) => {
        const at = roll(body.length + 1)
        body.replace(at, roll(Math.min(3, body.length - at) + 1), 'abc'.slice(roll(4)))
        if (roll(3) === 0) tags.insert(roll(tags.length + 1), step)
        if (roll(4) === 0 && tags.length > 0) tags.delete(roll(tags.length))
      })
      one.history = record(Page, one.history, one.now, next)
      one.now = next
      deltas.push(delta)
    } else if (event < 5) {
      const moved = (roll(3) > 0 ? undo : redo)(Page, one.now, one.history)
      Object.assign(one, { now: moved.replica, history: moved.history })
      deltas.push(moved.delta)
    } else if (event < 8 && deltas.length > 0) one.now = merge(Page, one.now, deltas[roll(deltas.length)]!)
    else if (event === 8) one.now = merge(Page, one.now, other.now)
    const from = event === 9 ? replica(Page, 'loaded', decode(Page, encode(Page, one.now))) : one.now
    const { kind, delta } = changesSince(answering, from, other.now.seen)
    return `${kind} ${encode(Page, delta).join()}`
  })
}

const FromPast: Page = { ...Page, selects: false }

test('looking changes up by dot equals a diff against the past state, for texts and lists', () => {
  for (let seed = 1; seed <= byDepth(20, 200, 5_000); seed++)
    expect(answers(Page, seed), `seed ${seed}`).toEqual(answers(FromPast, seed))
})

test('the lookup equals the diff in one history', () => {
  expect(answers(Page, 2)).toEqual(answers(FromPast, 2))
})

test('the comparison catches an answer that looks up the wrong dots', () => {
  const since: AnyCrdt['since'] = (newer, older, gap) => Page.since(newer, older, { ...gap, claimed: gap.seenByOlder })
  expect(answers({ ...Page, since }, 1)).not.toEqual(answers(FromPast, 1))
})
