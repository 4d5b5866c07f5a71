// The data of a strong register: its entries, its records on disk, and the conditional writes of clients.

import { type Edit, lwwMap } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { appended, LogTail, logOf, type RowLog } from '../../../../src/guarantees/row-log/row-log'
import { checkChange } from '../../../../src/guarantees/strong/clients/permissions'
import {
  nothingSaved,
  readRegister,
  recordsByKey,
  writeRegister,
} from '../../../../src/guarantees/strong/consensus/vote-records'
import { digestOfWhole, layoutHash, withChange } from '../../../../src/guarantees/strong/register/field-data'
import type { StrongAcceptor } from '../../../../src/guarantees/strong/register/register-value'
import {
  bytesOfAll,
  checkSize,
  isSameEntry,
  layoutEntry,
  memoryOf,
  type RegisterValue,
} from '../../../../src/guarantees/strong/register/register-value'
import { diffOf, withDiffs } from '../../../../src/guarantees/strong/register/state-diff'
import { applyBatch, dataFor, type Served, verdictOn } from '../../../../src/guarantees/strong/rows/row-batch'
import { answeredFields, type RowRequest } from '../../../../src/guarantees/strong/state/row-state'
import type { FieldUse } from '../../../../src/guarantees/strong/wire/messages'
import { messageBytesDefault } from '../../../../src/protocol/sync/core/item-size'
import { ballotOf } from '../../../../src/quorum/protocols/acceptor'
import { type CasState, emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { requestName, scriptedNode } from '../../../quorum/support/scripted-node'
import { slow } from '../../../support/depth'

type State = CasState<RegisterValue>

const stateOf = (parts: Partial<State> = {}): State => ({ ...emptyCasState(), ...parts })
const row = (writer: string, place: number) => ({ writer, number: 1, result: null, version: 0, place })
const bytes = Uint8Array.of(1, 2, 3)
const log = appended(logOf(bytes), [Uint8Array.of(4, 5)])

describe('entries', () => {
  test.each([
    [bytes, bytes.slice(), true],
    [bytes, logOf(bytes), true],
    [bytes, log, false],
    [bytes, [1, 2, 3], false],
    [bytes, bytes.toReversed(), false],
    [log, undefined, false],
    [{ a: 1 }, { a: 1 }, true],
  ])('are compared by content in both directions (%#)', (a, b, isSame) => {
    expect([isSameEntry(a, b), isSameEntry(b, a)]).toEqual([isSame, isSame])
  })

  test('count the patches of a log, and its decoded rows in memory', () => {
    expect([bytesOfAll({ log, bytes }), memoryOf({ a: log, b: log }), memoryOf(undefined)]).toEqual([12, 108, 0])
  })

  test('may fill a message exactly, and the error names the largest changed field', () => {
    const full = { big: new Uint8Array(messageBytesDefault) }
    expect(() => checkSize({}, full)).not.toThrow()
    expect(() => checkSize({}, { ...full, [layoutEntry('big')]: 1 })).toThrow(/^"big"/)
    expect(() => checkSize(full, { ...full, bytes, log, [layoutEntry('log')]: 'x'.repeat(99) })).toThrow('With "log"')
  })
})

describe('a difference', () => {
  const [ann, bob] = [row('ann', 1), row('bob', 2)]

  test.each([
    [[{ ...ann }, bob], 0, [], false],
    [[bob, row('ann', 3)], 0, ['ann'], false],
    [[ann, { ...bob, result: 1 }], 0, ['bob'], false],
    [[bob], 1, [], false],
    [[bob], 0, ['bob'], true],
    [[ann, row('cy', 2)], 0, ['ann', 'cy'], true],
  ])('lists all operations only if one has vanished (%#)', (rows, dropped, writers, hasAllRows) => {
    const [before, after] = [stateOf({ rows: [ann, bob] }), stateOf({ rows, dropped })]
    const diff = diffOf(before, after)
    expect([diff.rows.map(each => each.writer), diff.hasAllRows]).toEqual([writers, hasAllRows])
    expect(withDiffs(before, [diff])).toEqual(after)
    expect(withDiffs(undefined, [diffOf(undefined, before), diff])).toEqual(after)
  })

  test('between branches of a log starts at their common version, which its reader needs', () => {
    const [before, after] = [log, appended(logOf(bytes), [bytes])].map(n => stateOf({ value: { n } }))
    const diff = diffOf(before, after!)
    expect(diff.value).toEqual({ n: new LogTail(logOf(bytes).last.id, [bytes]) })
    expect([withDiffs(undefined, [diff], { n: bytes }), withDiffs(undefined, [diff])]).toEqual([after, undefined])
  })
})

describe('the records of a register', () => {
  const large = { text: Uint8Array.from({ length: 1100 }, (_, i) => i), n: 0 }
  const first = stateOf({ value: large, places: 1, rows: [row('ann', 1)] })
  const vote = (counter: number, parts: Partial<State> = {}, promised = counter): StrongAcceptor => ({
    promised: ballotOf(promised, 'a'),
    accepted: ballotOf(counter, 'a'),
    value: { ...first, ...parts },
  })
  const record = (number: number) => `s/\u0001${number} n`
  const read = (disk: Iterable<[string, Uint8Array]>) => readRegister(recordsByKey('s/', disk).get('n')!)

  /** Saves the votes after the first, and checks that each can be read back. */
  function diskAfter(...votes: StrongAcceptor[]) {
    const disk = new Map<string, Uint8Array>()
    let [saved, before] = [nothingSaved, undefined as State | undefined]
    for (const each of [vote(1), ...votes]) {
      const { changes, saved: next } = writeRegister('s/', 'n', saved, before, each)
      for (const { key, value } of changes)
        if (value) disk.set(key, value)
        else disk.delete(key)
      expect(read(disk)).toEqual({ acceptor: each, saved: next })
      saved = next
      before = each.value
    }
    return disk
  }

  test.each<[string, Partial<State>, number]>([
    ['only ballots', {}, 0],
    ['the version', { version: 1 }, 1],
    ['the position', { places: 2 }, 1],
    ['an entry', { value: { ...large, n: 1 } }, 1],
    ['the names of entries', { value: { text: large.text, m: 1 } }, 1],
    ['an entry and a result', { value: { ...large, n: 1 }, rows: [{ ...row('ann', 1), result: 1 }] }, 1],
    ['the list of operations', { rows: [] }, 1],
  ])('save a change of %s', slow, (_, parts, number) => {
    expect([...diskAfter(vote(2, parts)).keys()]).toEqual(['s/n', record(number)])
  })

  test('are rewritten whole below 1024 bytes, or when the differences outgrow them', () => {
    const write = (wholeBytes: number, diffBytes = 0) =>
      writeRegister('s/', 'n', { ...nothingSaved, wholeBytes, diffBytes }, first, vote(2, { version: 1 })).saved
    const room = 1024 - write(1024).diffBytes
    expect([write(1023), write(1024, room), write(1024, room + 1)].map(saved => saved.count)).toEqual([0, 1, 0])
  })

  const votes = [vote(1, {}, 2), vote(2, { version: 1 }), vote(3, { version: 2 }), vote(3, { version: 2 }, 4)]

  test('ignore differences that a crash has left beside a newer whole record', slow, () => {
    const last = vote(5, { value: { text: new Uint8Array(2000) } })
    const disk = diskAfter(...votes, last)
    expect([...disk.keys()]).toEqual(['s/n'])
    expect(read([...diskAfter(...votes), ...disk])).toMatchObject({
      acceptor: last,
      saved: { count: 0, diffBytes: 0, top: 2 },
    })
  })

  test.each([
    ['s/n', 'whole record'],
    [record(1), 'difference'],
    [record(2), 'difference'],
  ])('are unreadable without %j', slow, (key, cause) => {
    const disk = diskAfter(...votes)
    disk.delete(key)
    expect(() => read(disk)).toThrow(cause)
  })
})

describe('a member with a map', () => {
  const Seats = lwwMap<string>()
  const field = { name: 'n', key: 'n', type: Seats }
  const data = withChange(field, {}, (seats: Edit<typeof Seats>) => seats.set('A1', 'ann'))
  const { bytes: patch, id } = (data.n as RowLog).last
  const layout = layoutHash(Seats)
  const changeFilter = ({ from }: { from: string }) => (from === 'eve' ? 'Read only.' : undefined)
  const served = {
    context: scriptedNode('a', 'a').state(),
    settings: { fields: [field], changeFilter },
    key: 'n',
  } as unknown as Served
  const use = (parts: Partial<FieldUse>): FieldUse => ({ name: 'n', keys: undefined, digest: 0, layout: 0, ...parts })
  const request = (from: string, used: Partial<FieldUse>, entries: object) =>
    ({
      from,
      name: requestName(from),
      uses: [use(used)],
      write: { entries, result: null, since: 0 },
    }) as unknown as RowRequest
  const denied = (cause: string) => ({ is: 'denied', reason: expect.stringContaining(cause) })
  const tail = new LogTail(0, [patch])

  test.each([
    ['a patch', { layout }, { n: tail }, { is: 'applies', row: { version: 1, place: 1 } }],
    ['a whole map', {}, data, { is: 'applies', value: data }],
    ['no change', {}, {}, { is: 'applies', value: undefined, row: { version: 0, place: 1 } }],
    ['another version', { digest: 1 }, {}, { is: 'outdated' }],
    ['another layout', { layout: 1 }, {}, { is: 'outdated' }],
    ['keys without a layout', { keys: [] }, {}, { is: 'outdated' }],
    ['an unread field', {}, { m: 1 }, denied('has not read')],
    ['a patch without a layout', {}, { n: tail }, denied('has not read')],
    ['a patch of the layout', { layout }, { [layoutEntry('n')]: tail }, denied('has not read')],
    ['an empty list of patches', { layout }, { n: new LogTail(0, []) }, denied('has not read')],
    ['two patches', { layout }, { n: new LogTail(0, [patch, patch]) }, denied('has not read')],
    ['a damaged patch', { layout }, { n: new LogTail(0, [bytes]) }, { is: 'denied' }],
    ['bytes that are no map', {}, { ...data, n: bytes }, denied('another type')],
    ['a damaged map', {}, { ...data, n: appended(data.n as RowLog, [bytes]) }, denied('cannot be decoded')],
  ])('decides about a write with %s', (_, used, entries, verdict) => {
    expect(verdictOn(served, request('ann', used, entries), stateOf(), new Map())).toMatchObject(verdict)
  })

  test('confirms that a read-only client has nothing to change, without recording it', () => {
    const verdicts = [{}, data].map(entries => verdictOn(served, request('eve', {}, entries), stateOf(), new Map()))
    expect(verdicts).toEqual([{ is: 'done', result: null, version: 0 }, denied('Read only')])
  })

  test.each([
    [1023, { is: 'applies' }],
    [1024, denied('at most 1024')],
  ])('limits the fields of a group that has %i', (length, verdict) => {
    const value = Object.fromEntries(Array.from({ length }, (_, i) => [i, 0]))
    expect(verdictOn(served, request('ann', { name: 'm' }, { m: 1 }), stateOf({ value }), new Map())).toMatchObject(
      verdict,
    )
  })

  test.each([
    ['n', {}, { n: 2 }, 'another type'],
    ['other', {}, { n: 2 }, undefined],
    ['n', { n: 1 }, { n: 2 }, undefined],
    ['n', { ...data, n: bytes }, { ...data, n: log }, undefined],
  ])('rejects data that does not fit its type only if it did before (%#)', (key, found, asked, cause) => {
    const { reason } = checkChange(served.context, served.settings, undefined, { key, from: 'ann', found, asked })
    expect(reason).toEqual(cause && expect.stringContaining(cause))
  })

  test('records each operation of a batch once, in order', () => {
    const found = stateOf({ places: 2, rows: [{ ...row('ann', 1), number: 0 }, row('bob', 2)] })
    const requests = ['cy', 'bob', 'ann', 'cy'].map(writer => request(writer, {}, {}))
    const after = applyBatch(served, requests, found)
    expect(after).toEqual(stateOf({ places: 4, rows: [row('bob', 2), row('cy', 3), row('ann', 4)] }))
    expect(applyBatch(served, requests, after)).toBe(after)
  })

  test.each([
    [4095, 0],
    [4096, 1],
  ])('with %i writers forgets %i for a new one', (length, dropped) => {
    const rows = Array.from({ length }, (_, i) => row(`w${i}`, i + 1))
    const after = applyBatch(served, [request('ann', {}, {})], stateOf({ places: length, rows }))
    expect([after.rows.length, after.dropped]).toEqual([4096, dropped])
  })

  const digest = digestOfWhole(bytes)
  test.each([
    [{ layout }, data, data, true],
    [{ layout: 1 }, data, data, false],
    [{ digest: id }, data, { n: new LogTail(id, []) }, true],
    [{ digest: id, keys: [] }, data, data, true],
    [{ digest }, { n: bytes }, { n: new LogTail(digest, []) }, true],
    [{ digest, keys: [] }, { n: bytes }, { n: bytes }, true],
    [{ digest: 1 }, { n: bytes }, { n: bytes }, true],
    [{}, {}, {}, true],
  ])('omits only the version that a client has whole (%#)', (used, stored, entries, canPatch) => {
    expect(dataFor(served, [use(used)], stored)).toEqual({ is: 'data', entries, partial: [], canPatch })
  })

  test('sends patches that a client can use only with the version that they extend', () => {
    const answers = [data, {}].map(cached => answeredFields([field], cached, { n: new LogTail(id, []) }, undefined))
    expect(answers).toEqual([data, undefined])
    expect(answeredFields([field], { n: bytes }, { n: bytes.slice() }, undefined)?.n).toBe(bytes)
  })
})
