// The answers that a member keeps for a client's next connection.

import fc from 'fast-check'
import { change, decode, lwwMap, replica, view } from 'meldkit'
import { expect, test } from 'vitest'
import { champOf } from '../../../src/core/collections/champ'
import { addPin, type Pins, pinnedFor, sweepPins } from '../../../src/guarantees/membership/pins'
import { type Rows, rowsOfLog, someRows } from '../../../src/guarantees/row-log/patch'
import { extended, LogTail, type RowLog } from '../../../src/guarantees/row-log/row-log'
import { entryOfAnswer, resumedAnswer, sentAnswer } from '../../../src/guarantees/strong/selections/resumed-selection'
import { entryFor } from '../../../src/guarantees/strong/selections/selected-rows'
import { stepContext } from '../steps'

test('a pin is for one peer and view, has a bound, and expires', () => {
  const event = { view: 'kim', level: 6 }
  const moment = { monotonicMs: 0 }
  const context = stepContext(
    {},
    {
      moment,
      outbox: {
        contacts: new Map([
          ['phone', { event }],
          ['other', { event }],
        ]),
      },
    },
  )
  const add = (pins: Pins<number>, name: string) =>
    addPin(context, 'part', pins, { peer: 'phone', name, value: 1, bytes: 40e6 })
  const pins = add([], 'map')
  expect(['phone', 'other'].map(peer => pinnedFor(context, pins, peer, 'map'))).toEqual([1, undefined])
  expect([add(pins, 'second'), sweepPins(context, 'part', pins)]).toEqual([pins, pins])
  event.view = 'lea'
  expect(pinnedFor(context, pins, 'phone', 'map')).toBeUndefined()
  moment.monotonicMs = 120_000
  expect(sweepPins(context, 'part', pins)).toEqual([])
})

test('a resumed selection has the current rows and no hidden one, whichever answers are lost', () => {
  const type = lwwMap<string>()
  const rowType = { type, layout: undefined, decode: (bytes: Uint8Array) => decode(type, bytes) }
  const readable = (all: Rows) =>
    someRows(
      all,
      [...view(type, all)].flatMap(([key, row]) => (row === 'hidden' ? [] : key)),
    )
  const edits = fc.array(fc.tuple(fc.constantFrom(...'abcd'), fc.boolean()), { maxLength: 3 })
  fc.assert(
    fc.property(fc.array(fc.tuple(edits, fc.boolean())), steps => {
      let [all] = change(type, replica(type, 'strong'), map => map.set('a', 'row a'), { now: 1 })
      const first = { id: 0, sent: champOf([]) }
      const whole = entryFor(type, first, readable(all), 0)
      let answer = sentAnswer(first, whole.entry, whole.after)
      let held: RowLog | undefined
      for (const [at, [changes, arrives]] of steps.entries()) {
        for (const [key, isShown] of changes)
          all = change(type, all, map => map.set(key, isShown ? `row ${key}${at}` : 'hidden'), { now: 1 })[0]
        const now = readable(all)
        const shown = (rows: Rows) => new Map(view(type, rows))
        answer = resumedAnswer(type, answer, now, held?.last.id ?? 0)!
        const sent = Buffer.concat(answer.pieces.map(({ bytes }) => bytes))
        expect([...'abcd'].filter(key => !shown(now).has(key) && sent.includes(`row ${key}`))).toEqual([])
        if (!arrives) continue
        const entry = entryOfAnswer(answer)
        held = entry instanceof LogTail ? extended(held!, entry)! : entry
        expect(shown(rowsOfLog(rowType, held))).toEqual(shown(now))
      }
    }),
  )
})
