import { expect, test } from 'vitest'
import { operationId } from '../../../src/core/base/outcome'
import { callAsParent, childIds, followUpAsParent } from '../../../src/guarantees/actions/follow-up-ids'
import { acknowledgeReceived, forgetReceived, keepReceived } from '../../../src/guarantees/actions/follow-up-results'
import { failure, rememberedMs, startOf } from '../../../src/guarantees/actions/messages'
import { findResult, noResults, resultRecords } from '../../../src/guarantees/actions/results'

const sell = { room: 'jazz', action: 'sell', args: { seat: 'A1' }, atMs: 100 }
const id = childIds(callAsParent(operationId('ann.0', 1), 'ann'))(sell)
const taken = failure('Taken')

test('ids are pinned, because a later release must recognize the follow-ups of a backup', () => {
  const children = [false, true].map(isReceived => childIds(followUpAsParent(id, isReceived, -1, 100))(sell))
  expect([id, ...children]).toMatchInlineSnapshot(`
    [
      "~1op3gxbm53k28n9g8j6do75xw_ztsinf19595lr.2s/2",
      "~b4gaovdvp50ttnqxefbqv10li_ztsinf19595lr.2s/1",
      "~542bo814xtdrgmh98g8sot8ha_ztsinf19595lr.2s/1",
    ]
  `)
})

test('a result stays for 30 days after its acknowledgement, and its follow-up never runs again', () => {
  const results = noResults()
  keepReceived(results, id, taken)
  forgetReceived(results, 2 * rememberedMs, 0)
  acknowledgeReceived(results, id, 2 * rememberedMs)
  forgetReceived(results, 3 * rememberedMs - 1, 0)
  expect(findResult(results, id, 0)).toEqual(taken)
  forgetReceived(results, 3 * rememberedMs, 0)
  expect(findResult(results, id, 0)).toMatchObject({ kind: 'unknown' })
  expect([results.bytes, resultRecords(results).map(({ key }) => key)]).toEqual([0, ['actions/received/forgotten']])
  expect(() => keepReceived(results, id, taken)).toThrow('may have run before')
})

test('a room and its copy can each schedule a follow-up with arguments of their own', () => {
  const results = noResults()
  const childWith = (args: string) => childIds(followUpAsParent(id, false, -1, 100))({ ...sell, args })
  keepReceived(results, childWith('ann'), taken)
  expect(['ann', 'copy'].map(args => findResult(results, childWith(args), 0))).toEqual([taken, undefined])
})

test('a recurring follow-up of a restored room returns to the present once it has repeated the lost time', () => {
  let last = id
  const starts = [300, 400, 500, 600].map(nowMs => {
    last = childIds(followUpAsParent(last, false, 300, nowMs))({ ...sell, atMs: nowMs + 100 })
    return startOf(last)
  })
  expect(starts).toEqual([200, 300, 400, 700])
})
