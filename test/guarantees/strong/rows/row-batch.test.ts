// How a member applies the writes of a round and chooses its answers, and how a client completes those answers.

import { type Edit, lwwMap, operationId } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { LogTail, type RowLog } from '../../../../src/guarantees/row-log/row-log'
import { digestOfWhole, valueIn, withChange } from '../../../../src/guarantees/strong/register/field-data'
import { cutEntry, layoutEntry, type RegisterValue } from '../../../../src/guarantees/strong/register/register-value'
import { attemptOnRows } from '../../../../src/guarantees/strong/rows/row-attempt'
import { applyBatch, dataFor, type Served, verdictOn } from '../../../../src/guarantees/strong/rows/row-batch'
import { resumeRequests, rowServer } from '../../../../src/guarantees/strong/rows/row-server'
import { answeredFields, type RowQueue, type RowRequest } from '../../../../src/guarantees/strong/state/row-state'
import { type StrongContext, type StrongSettings, setRows } from '../../../../src/guarantees/strong/state/strong-state'
import type { FieldUse, RegisterChange, StrongMessage } from '../../../../src/guarantees/strong/wire/messages'
import { emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { requestName, scriptedNode } from '../../../quorum/support/scripted-node'
import { stepContext, takeSent } from '../../steps'

const Seats = lwwMap<{ buyer: string }>()
const field = { name: 'n', key: 'n', type: Seats }
const fields = [field]
const state = scriptedNode('a', 'abc', { fields }).state()
const settings = { keys: ['n'], fields, isReliable: true } as unknown as StrongSettings
const served: Served = { context: state, settings, key: 'n' }
const sold = (seat: string, data: RegisterValue = {}) =>
  withChange(field, data, (seats: Edit<typeof Seats>) => seats.set(seat, { buyer: 'kim' }))
const seatsIn = (data: object = {}) => valueIn(field, data as RegisterValue) as Map<string, object>
const keysIn = (data?: object) => [...seatsIn(data).keys()].sort().join('')
const one = sold('A')
const two = sold('B', one)
const idOf = ({ n }: RegisterValue) => (n as RowLog).last.id
const whole = (name: string, digest = 0, layout = 0): FieldUse => ({ name, keys: undefined, digest, layout })

const requestOf = (from: string, uses: readonly FieldUse[], entries?: object, more: object = {}) =>
  ({
    ...{ to: 'strong', kind: 'rows ask', key: 'n', name: requestName(from), from, sinceMs: 0, deadlineAtMs: Infinity },
    ...{ uses, write: entries && { entries, result: from, since: 0, turnMs: 0 }, ...more },
  }) as unknown as RowRequest

function buying(from: string, seat: string, data: RegisterValue = {}) {
  const change: RegisterChange = (found, _, used) => {
    used?.keys.add(seat)
    return { data: sold(seat, found), result: null }
  }
  const assumed = { fields, whole: data, partial: undefined, scope: 'rows', salt: 7, versions: undefined } as const
  const { uses, entries } = attemptOnRows(change, assumed)!
  return requestOf(from, uses, entries)
}
const buyC = buying('ann', 'C', one)
const rowC = buyC.uses[0]!
const patch = buyC.write!.entries.n as LogTail

describe('a round', () => {
  const rowOf = (writer: string, place: number) => ({ writer, number: 0, result: null, version: 0, place })

  test('applies each write once, records them in order, and counts only changes as versions', () => {
    const found = { ...emptyCasState<RegisterValue>(), places: 2, rows: [rowOf('cy', 1), rowOf('zoe', 2)] }
    const ann = buying('ann', 'A')
    const requests = [ann, buying('bob', 'A'), requestOf('dan', [], {}), ann, buying('cy', 'B'), requestOf('fay', [])]
    const after = applyBatch(served, requests, found)
    expect([keysIn(after.value), after.version, after.places, after.dropped]).toEqual(['AB', 2, 5, 0])
    expect(after.rows.map(({ writer, place, version }) => `${writer} ${place} ${version}`).join()).toBe(
      'zoe 2 0,ann 3 1,dan 4 1,cy 5 2',
    )
    expect(applyBatch(served, requests, after)).toBe(after)
  })

  test('forgets the oldest of more than 4,096 writers', () => {
    const rows = Array.from({ length: 4096 }, (_, at) => rowOf(`w${at}`, at + 1))
    const after = applyBatch(served, [requestOf('ann', [], {})], {
      ...emptyCasState<RegisterValue>(),
      places: 4096,
      rows,
    })
    expect([after.rows.length, after.dropped]).toEqual([4096, 1])
  })
})

describe('a write', () => {
  const verdict = (request: RowRequest, more: Partial<Served> = {}) =>
    verdictOn({ ...served, ...more }, request, { ...emptyCasState(), value: one }, new Map())
  const current = whole('n', idOf(one))

  test.each<[string, string, FieldUse[], object]>([
    ['a patch of a row that it has read', 'applies', [rowC], { n: patch }],
    ['a patch after reading the whole map', 'applies', [{ ...current, layout: rowC.layout }], { n: patch }],
    ['a new field', 'applies', [whole('m')], { m: 1 }],
    ['a map after reading an earlier version', 'outdated', [whole('n', 1)], two],
    ['a new field after reading one current and one outdated', 'outdated', [whole('m'), whole('n')], { m: 1 }],
    ['a map with another layout', 'outdated', [{ ...current, layout: 1 }], two],
    ['rows without a layout', 'outdated', [{ ...current, keys: ['C'] }], {}],
    ['a patch without a layout', 'denied', [current], { n: patch }],
    ['two patches', 'denied', [rowC], { n: new LogTail(patch.after, [...patch.patches, ...patch.patches]) }],
    ['a patch as the layout', 'denied', [rowC], { [layoutEntry('n')]: patch }],
    ['a damaged patch', 'denied', [rowC], { n: new LogTail(patch.after, [Uint8Array.of(255)]) }],
    ['a whole map after reading one row', 'denied', [rowC], two],
    ['a field that it has not read', 'denied', [rowC], { m: 1 }],
  ])('of %s: %s', (_, is, uses, entries) => {
    expect(verdict(requestOf('ann', uses, entries)).is).toBe(is)
  })

  test('of a whole map stores its layout, and does not trust the ids of its log', () => {
    const { value } = verdict(requestOf('ann', [current], two)) as { value: RegisterValue }
    expect([keysIn(value), value[layoutEntry('n')]]).toEqual(['AB', two[layoutEntry('n')]])
    expect(value.n).not.toBe(two.n)
  })

  test('of a read-only client succeeds only without a change, and errors of the filter are not hidden', () => {
    const readOnly = { settings: { ...settings, changeFilter: () => 'No.' } }
    expect(verdict(requestOf('ann', [rowC], {}), readOnly)).toEqual({ is: 'done', result: 'ann', version: 0 })
    expect(verdict(buyC, readOnly)).toEqual({ is: 'denied', reason: expect.stringContaining('No.') })
    expect(() => verdict(buyC, { settings: {} as never })).toThrow(TypeError)
  })

  test('may fill a group up to 1,024 entries', () => {
    const adding = (count: number) => {
      const value = Object.fromEntries(Array.from({ length: count - 1 }, (_, at) => [`f${at}`, at]))
      return verdictOn(served, requestOf('ann', [whole('m')], { m: 1 }), { ...emptyCasState(), value }, new Map()).is
    }
    expect([1024, 1025].map(adding)).toEqual(['applies', 'denied'])
  })

  test('of rows needs their field in this register', () => {
    expect(verdict(buyC, { key: 'other' }).is).toBe('outdated')
  })
})

describe('an answer', () => {
  test('has only the rows that were asked for', () => {
    const { entries, ...rest } = dataFor(served, [{ ...rowC, keys: ['B', 'C'] }], two)
    expect([keysIn(entries), rest]).toEqual(['B', { is: 'data', partial: ['n'], canPatch: true }])
    expect(Object.keys(entries).sort()).toEqual(Object.keys(two).sort())
  })

  test.each<[string, FieldUse, object, boolean]>([
    ['nothing', whole('n'), two, true],
    ['an unknown version', whole('n', 1, rowC.layout), two, true],
    ['the current version', whole('n', idOf(two)), { n: new LogTail(idOf(two), []) }, true],
    ['the last version', whole('n', idOf(one)), { n: new LogTail(idOf(one), [(two.n as RowLog).last.bytes]) }, true],
    ['another layout', { ...rowC, layout: 1, digest: idOf(two) }, two, false],
    ['a field without data', whole('m'), {}, true],
  ])('to a client that has %s carries what it lacks', (_, use, entries, canPatch) => {
    expect(dataFor(served, [use], two)).toStrictEqual({ is: 'data', entries: { ...entries }, partial: [], canPatch })
  })

  test('omits an encoded replica that the client has', () => {
    const n = Uint8Array.of(1, 2, 3)
    const digest = digestOfWhole(n)
    const sent = [digest, digest + 1].map(each => dataFor(served, [whole('n', each)], { n }).entries.n)
    expect(sent).toEqual([new LogTail(digest, []), n])
  })

  test('is completed with the cached version, if that is still there', () => {
    const { entries } = dataFor(served, [whole('n', idOf(one))], two)
    const [complete, lacking] = [one, {}].map(asked => answeredFields(fields, asked, entries, undefined))
    expect([keysIn(complete), complete?.[layoutEntry('n')], lacking]).toEqual(['AB', one[layoutEntry('n')], undefined])
    expect(answeredFields(fields, one, {}, undefined)).toEqual({})
    expect(answeredFields(fields, {}, { ...one, [cutEntry('n')]: 'B' }, undefined)).toEqual({
      ...one,
      [cutEntry('n')]: 'B',
    })
  })

  test('with a whole map keeps the identity of unchanged fields and rows, and its errors wait for a read', () => {
    const sent = (...keys: string[]) => dataFor(served, [{ ...rowC, keys }], two).entries as RegisterValue
    const cached = sent('A')
    const completed = (entries: RegisterValue) => answeredFields(fields, cached, entries, undefined)!
    expect(completed(sent('A')).n).toBe(cached.n)
    expect(seatsIn(completed(sent('A', 'B'))).get('A')).toBe(seatsIn(cached).get('A'))
    expect(completed({ ...cached, n: Uint8Array.of(255) }).n).toEqual(Uint8Array.of(255))
  })
})

describe('the queue of a member', () => {
  const writers = (count: number, more?: object) =>
    Array.from({ length: count }, (_, at) => requestOf(`w${at}`, [], {}, more))

  function member(parts: Partial<RowQueue>, more: object = {}) {
    const moment = { monotonicMs: 1000, wallMs: 0, random: 0 }
    const context = stepContext(state, { moment, ...more }) as unknown as StrongContext
    const pace = { limit: 128, recentMs: [], baseMs: 1 }
    const queue = { waiting: [], batch: [], turns: [], startMs: 0, noticeMs: -Infinity, pace, isTimed: false, ...parts }
    setRows(context, { queues: context.strong.rows.queues.with('n', queue) })
    return {
      ...{ context, moment },
      queue: () => context.strong.rows.queues.get('n')!,
      check: () => rowServer.checkRows(context, settings, 'n'),
      timers: () =>
        context.effects.flatMap(each =>
          each.kind === 'timer' && each.timer === 'strong rows n' ? [each.afterMs] : [],
        ),
      sent: () =>
        takeSent<StrongMessage>(context).flatMap(({ kind, peer }) => (kind === 'ask' ? [] : `${kind} > ${peer}`)),
    }
  }

  test.each([
    [1, 8],
    [20, 20],
    [500, 128],
  ])('with a pace of %i starts %i writes, those with a turn first, and all reads', (limit, count) => {
    const turns = [{ from: 'w129', attempt: 7, uses: [], untilMs: 2000 }]
    const waiting = [...writers(130), requestOf('reader', [])]
    const { check, queue } = member({ waiting, turns, pace: { limit, recentMs: [], baseMs: 1 } })
    check()
    const { batch } = queue()
    expect([batch.length, batch[0]?.from, batch.at(-1)?.from]).toEqual([count + 1, 'w129', 'reader'])
    expect([queue().waiting.length, queue().turns]).toEqual([130 - count, []])
  })

  test('refuses a write that a round would outlast, and checks deadlines often', () => {
    const waiting = writers(1, { deadlineAtMs: 1100 })
    const { check, queue, sent, timers } = member({ waiting, pace: { limit: 8, recentMs: [100], baseMs: 1 } })
    check()
    expect([timers(), sent(), queue().waiting]).toEqual([[50], ['denied > w0', 'refusal > w0'], []])
  })

  test.each([
    [250, 450, {}, true],
    [249, 450, {}, false],
    [250, 449, {}, false],
    [250, 450, { outbox: { contacts: new Map() } }, false],
    [250, 450, { outbox: { contacts: new Map([['b', { event: {} }]]) } }, true],
    [250, 450, { isRemoved: true }, false],
  ])('sends a heartbeat after 250 ms and then every 450 ms, if it has a majority (%#)', (ms, quietMs, more, isSent) => {
    const { check, sent } = member({ batch: writers(1, { sinceMs: 1000 - ms }), noticeMs: 1000 - quietMs }, more)
    check()
    check()
    expect(sent()).toEqual(isSent ? ['queued > w0'] : [])
  })

  test.each([
    ['w1', 'w1 reader', [0]],
    [undefined, 'w0 w1 reader', [0]],
    ['reader', 'reader', []],
  ])('resumes the paused requests of %s, so that the next round has %s', (peer, batch, timersMs) => {
    const waiting = [...writers(2, { pausedUntilMs: 1001 }), requestOf('reader', [])]
    const { context, check, queue, timers } = member({ waiting })
    resumeRequests(context, 'n', peer)
    expect(timers()).toEqual(timersMs)
    check()
    expect(
      queue()
        .batch.map(({ from }) => from)
        .join(' '),
    ).toBe(batch)
  })

  test('pauses a request without an answer, unless its client has sent a newer one, and measures the round', () => {
    const rowGuard = { verdicts: () => verdictOn, dataFor: () => undefined, ended() {} }
    const newer = requestOf('bob', [], undefined, { pausedUntilMs: 9000 })
    const batch = ['ann', 'bob'].map(from => requestOf(from, []))
    const { context, queue, sent } = member({ batch, waiting: [newer], startMs: 970 }, { rowGuard })
    const outcome = { kind: 'ok', value: { hint: { promised: { state: emptyCasState() } } } }
    rowServer.batchEnded(context, settings, { run: { key: 'n' }, outcome } as never)
    expect([sent(), queue().pace.recentMs]).toEqual([[], [30]])
    expect(queue().waiting).toEqual([{ ...batch[0], pausedUntilMs: 1500 }, newer])
  })

  test('keeps only the latest request of a client, with one timer', () => {
    const { context, queue, timers } = member({ batch: writers(1) })
    for (const [from, number] of [
      ['ann', 1],
      ['bob', 1],
      ['ann', 2],
    ] as const) {
      const name = { operation: operationId(from, number), attempt: number, call: 1 }
      rowServer.receiveRowsAsk(context, settings, from, requestOf(from, [], {}, { name }))
    }
    expect([queue().waiting.map(({ name }) => name.operation), timers()]).toEqual([['bob/1', 'ann/2'], [500]])
  })

  test('sends the member list to a client once it has no vote', () => {
    const { context } = member({}, { self: 'former' })
    rowServer.receiveRowsAsk(context, settings, 'ann', buyC)
    expect(takeSent(context)).toMatchObject([{ to: 'members' }, { kind: 'refusal' }])
  })
})
