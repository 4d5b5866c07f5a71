// After a break, a member repeats its last answer about a selection, or compares rows with its client.

import { type Edit, lwwMap, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { orderedMap } from '../../../../src/core/collections/ordered-map'
import { decodePatch, rowsOfLog, someRows } from '../../../../src/guarantees/row-log/patch'
import { extended, LogTail, logOf, type RowLog } from '../../../../src/guarantees/row-log/row-log'
import {
  decoded,
  digestOfWhole,
  layoutHash,
  rowTypeOf,
  withChange,
} from '../../../../src/guarantees/strong/register/field-data'
import { layoutEntry, type RegisterValue } from '../../../../src/guarantees/strong/register/register-value'
import { copyOf, setCopy } from '../../../../src/guarantees/strong/rows/row-cache'
import { bucketHashes } from '../../../../src/guarantees/strong/selections/compared-rows'
import type { SelectionMessage } from '../../../../src/guarantees/strong/selections/messages'
import {
  entryOfAnswer,
  resumedAnswer,
  type SentAnswer,
  sentAnswer,
} from '../../../../src/guarantees/strong/selections/resumed-selection'
import {
  answerComparison,
  findHeldRows,
  receiveHeldRows,
  seedWindow,
} from '../../../../src/guarantees/strong/selections/reuse'
import { entryFor, type SentRows } from '../../../../src/guarantees/strong/selections/selected-rows'
import { clientOf, setSelection } from '../../../../src/guarantees/strong/selections/server'
import type { SelectionContext } from '../../../../src/guarantees/strong/selections/state'
import { emptyStrong, setRows } from '../../../../src/guarantees/strong/state/strong-state'
import { requestName } from '../../../quorum/support/scripted-node'
import { stepContext, takeSent } from '../../steps'

const type = lwwMap<string>()
const field = { name: 'n', key: 'n', type }
/** An empty value deletes its row. */
const written = (values: Record<string, string>, data: RegisterValue = {}) =>
  withChange(field, data, (map: Edit<typeof type>) => {
    for (const [key, value] of Object.entries(values)) value ? map.set(key, value) : map.delete(key)
  })
/** A selection has no tombstones. */
function rowsOf(data: RegisterValue) {
  const rows = decoded(field, data, undefined)
  return someRows(rows, [...view(type, rows as never).keys()])
}
const nothing: SentRows = { id: 0, sent: type.bottom as never }

describe('a resumed answer', () => {
  const first = written({ a: 'a', b: 'b' })
  function answerTo(before: SentRows, data: RegisterValue) {
    const { entry, after } = entryFor(type, before, rowsOf(data), before.id)
    return sentAnswer(before, entry, after)
  }
  const snapshot = answerTo(nothing, first)
  const held = entryOfAnswer(snapshot) as RowLog
  const resumed = (last: SentAnswer, data: RegisterValue, id = 0) => resumedAnswer(type, last, rowsOf(data), id)!
  function shown(answer: SentAnswer) {
    const entry = entryOfAnswer(answer)
    const log = entry instanceof LogTail ? extended(held, entry)! : entry
    expect(log.last.id).toBe(answer.result.id)
    return Object.fromEntries(view(type, rowsOfLog(rowTypeOf(field, first, undefined), log) as never))
  }
  const repeats = (answer: SentAnswer, last: SentAnswer) => last.pieces.map(piece => answer.pieces.includes(piece))

  test('repeats the same bytes, and adds the changes since', () => {
    const answer = resumed(snapshot, written({ a: 'new', c: 'c' }, first))
    expect([shown(answer), repeats(answer, snapshot)]).toEqual([{ a: 'new', b: 'b', c: 'c' }, [true]])
    expect(resumed(snapshot, first)).toEqual(snapshot)
  })

  test('has only the changes for a client that has received the last one', () => {
    const answer = resumed(snapshot, written({ a: '' }, first), held.last.id)
    expect([shown(answer), answer.pieces.length, answer.base]).toEqual([{ b: 'b' }, 1, snapshot.result])
  })

  test('never repeats a row that has left, and sends the other rows in small patches', () => {
    const long = 'x'.repeat(20_000)
    const data = written({ a: 'a', b: long, c: long })
    const [last, next] = [answerTo(nothing, data), written({ a: '' }, data)]
    const answer = resumed(last, next)
    expect([shown(answer), repeats(answer, last)]).toEqual([{ b: long, c: long }, [false]])
    expect(answer.pieces.flatMap(({ keys = [] }) => keys).sort()).toEqual(['b', 'c'])
    const again = resumed(answer, written({ b: '' }, next))
    expect([shown(again), again.pieces.length, repeats(again, answer).sort()]).toEqual([
      { c: long },
      2,
      [false, true, true],
    ])
  })

  test('to a patch repeats its deletions, and is of no use for another version', () => {
    const data = written({ a: '', c: 'c' }, first)
    const patch = answerTo(snapshot.result, data)
    const [same, without] = [data, written({ c: '' }, data)].map(now => resumed(patch, now, held.last.id))
    expect([shown(same!), repeats(same!, patch)]).toEqual([{ b: 'b', c: 'c' }, [true]])
    expect([shown(without!), repeats(without!, patch)]).toEqual([{ b: 'b' }, [false]])
    expect([resumed(patch, data, 7), resumed(patch, data, 0)]).toEqual([undefined, undefined])
  })
})

function nodeWith(level = 6) {
  const [moment, line] = [{ monotonicMs: 0 }, { isBusy: false }]
  const state = { strong: emptyStrong(), selected: orderedMap(), lastValues: orderedMap(), listedIds: [], voting: {} }
  const more = {
    outbox: { contacts: new Map([['kim', { event: { level } }]]) },
    traffic: { isBusy: () => line.isBusy },
  }
  return {
    context: stepContext(state, {
      moment,
      live: new Map(),
      members: { members: [] },
      ...more,
    }) as unknown as SelectionContext,
    moment,
    line,
  }
}

describe('the rows that a client holds', () => {
  const withRows = (count: number, prefix = '') =>
    written(Object.fromEntries(Array.from({ length: count }, (_, i) => [prefix + i, 'x'])))
  const old = withRows(32)
  const current = rowsOf(written({ 0: 'new' }, old))
  const [id, now] = [digestOfWhole(old.n), current.state]
  const selection = { set: { info: { shownType: type } } }

  function member(more: object = {}, level?: number) {
    const node = nodeWith(level)
    const select = (name: string, parts: object) =>
      setSelection(node.context, 'n', 'kim', name, { ...nothing, rows: now, selection, ...parts } as never)
    select('n', more)
    const request = { key: 'n', from: 'kim', name: requestName('kim') } as never
    return {
      ...{ ...node, select },
      find: (digest = id, name = 'n') => findHeldRows(node.context, request, { name, digest } as never),
      own: () => clientOf(node.context, 'n', 'kim').selections.get('n')!,
    }
  }

  function client(whole = old) {
    const { context } = nodeWith()
    setRows(context, { calls: [{ state: 'asking', whole, request: { key: 'n', rows: { fields: [field] } } } as never] })
    return (more: object) => {
      const about = { key: 'n', name: 'n', id: digestOfWhole(whole.n), layout: layoutHash(type) }
      answerComparison(context, 'b', { ...about, ...bucketHashes(type, now, 7), ...more } as never)
      return takeSent<SelectionMessage<'held'>>(context)[0]!
    }
  }

  test('are found by a comparison, so that the next patch has only the rows that differ', () => {
    const { context, find, own } = member()
    expect([find(), find()]).toEqual(['asking', 'asking'])
    const sent = takeSent<SelectionMessage<'compare'>>(context)
    const answer = client()(sent[0]!)
    for (const stray of [{ id: 1 }, { salt: 1 }]) receiveHeldRows(context, 'kim', { ...answer, ...stray })
    expect([sent.length, own().id]).toEqual([1, 0])
    receiveHeldRows(context, 'kim', answer)
    expect([find(), own().id]).toEqual(['done', id])
    const { entry } = entryFor(type, own(), current, id)
    expect([
      ...view(type, decodePatch(rowTypeOf(field, old, undefined), (entry as LogTail).patches[0]!).written as never),
    ]).toEqual([['0', 'new']])
  })

  test('are not compared without a version, for few rows, or with an earlier release', () => {
    const few = member({ rows: rowsOf(withRows(31)).state })
    const found = [member().find(0), member().find(id, 'other'), few.find(), member({}, 5).find()]
    expect(found).toEqual(['done', 'done', 'done', 'done'])
  })

  test.each([
    ['the same map', { id, selection }, id],
    ['another version', { id: 1, selection }, 0],
    ['another map', { id, selection: { set: { info: {} } } }, 0],
  ])('are taken from another selection only of the same map and version: %s', (_, other, found) => {
    const { select, find, own } = member()
    select('other', other)
    expect([find(), own().id]).toEqual([found ? 'done' : 'asking', found])
  })

  test('are no longer awaited after an empty answer, or after some seconds on an idle line', () => {
    const { context, find, own, moment, line } = member()
    find()
    const found = [2000, 3000].map(ms => {
      moment.monotonicMs = ms
      return find()
    })
    line.isBusy = true
    expect([...found, find()]).toEqual(['asking', 'done', 'asking'])
    line.isBusy = false
    moment.monotonicMs = 0
    receiveHeldRows(context, 'kim', client()({ id, layout: 0 }))
    expect([find(), own().id]).toEqual(['done', 0])
  })

  test('are listed only for the running request and its layout', () => {
    const answers = [{ id: 1 }, { name: 'other' }, { key: 'other' }, { layout: 1 }].map(client())
    expect(answers.map(({ differences }) => differences)).toEqual([undefined, undefined, undefined, undefined])
  })

  test.each([
    [100, [true, true]],
    [20_000, [true, false]],
    [270_000, [false, false]],
  ])('with a key of %i bytes are listed twice: %j', (length, listed) => {
    const answer = client(withRows(1, 'k'.repeat(length)))
    expect([answer({}), answer({})].map(({ differences }) => differences !== undefined)).toEqual(listed)
  })
})

test('a new window starts from the rows of the longest one, and keeps rows of its own', () => {
  const { context } = nodeWith()
  const windowOf = (limit: number, list = 'n\u0001rows 1') => `${list}\u0001limit ${limit}`
  const [short, long] = [1, 2].map(byte => logOf(Uint8Array.of(byte))) as [RowLog, RowLog]
  const whole = { [windowOf(10)]: short, [windowOf(20)]: long, [layoutEntry(windowOf(20))]: 'layout' }
  setCopy(context, 'n', { whole })
  for (const name of [windowOf(10), windowOf(30), windowOf(30, 'n\u0001rows 2'), 'n\u0001rows 1'])
    seedWindow(context, [field], name)
  expect(copyOf(context, 'n').whole).toEqual({ ...whole, [windowOf(30)]: long, [layoutEntry(windowOf(30))]: 'layout' })
})
