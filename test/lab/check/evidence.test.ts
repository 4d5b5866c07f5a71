// The checkers of dots and versions on tiny histories: which operations count, and which ones a violation names.

import {
  checkAcknowledged,
  checkCausalDots,
  checkConvergence,
  checkSessions,
  checkSessionVersions,
  type History,
  type Observation,
  type Operation,
  type Verdict,
} from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { errorNaming, naming } from '../../support/naming'

const operation =
  (name: string) =>
  (process: string, call: number, more: Partial<Operation> = {}): Operation => ({
    process,
    key: 'x',
    name,
    ...(name === 'read' ? { output: null } : { input: call }),
    outcome: 'ok',
    call,
    return: call + 1,
    ...more,
  })
const [read, write] = [operation('read'), operation('write')]
const unanswered = ({ return: _, ...rest }: Operation): Operation => ({ ...rest, outcome: 'unknown' })
const violation = (anomaly: string, operations: History, ...facts: [string, ...string[]]) => ({
  anomaly,
  operations,
  explanation: expect.stringMatching(naming(...facts)),
})
const kinds = (...verdicts: Verdict[]) => verdicts.map(({ kind }) => kind).join()
const first = write('ann', 0, { dot: ['n1', 1], seen: {} })

describe('causal dots', () => {
  test('a gap names the write that was seen and its missing cause, in the order of calls', () => {
    const history = [
      read('bob', 2, { seen: { n2: 1 }, return: 9 }),
      write('ann', 4, { dot: ['n2', 1], seen: { n1: 1 } }),
    ]
    expect(checkCausalDots(history)).toMatchObject(violation('gap', history, 'bob', '1@n2', 'not 1@n1', 'ann'))
  })

  test('a wrong value names the writes that were seen, and the right value', () => {
    const [blind, seeing] = [read('bob', 2, { seen: {} }), read('bob', 2, { seen: { n1: 1 } })]
    const check = (last: Operation) => checkCausalDots([first, last], () => 77)
    expect(check(blind)).toMatchObject(violation('wrong value', [blind], 'bob', 'no writes', '77'))
    expect(check(seeing)).toMatchObject(violation('wrong value', [first, seeing], 'bob', 'ann', '77'))
  })

  test.each([
    ['ok', unanswered(write('eve', 3))],
    ['violation', unanswered(write('eve', 4))],
    ['violation', unanswered(write('eve', 0, { key: 'y' }))],
    ['violation', unanswered(read('eve', 0))],
    ['violation', write('eve', 0, { outcome: 'failed' })],
  ])('a wrong value is %s beside %j', (kind, other) => {
    expect(checkCausalDots([first, other, read('bob', 2, { seen: {} })], () => 77).kind).toBe(kind)
  })

  test('a lost own write is named as such, even if a read has seen it since', () => {
    const lost = read('ann', 4, { seen: {} })
    expect(checkCausalDots([first, read('ann', 2, { seen: { n1: 1 } }), lost])).toMatchObject(
      violation('lost own write', [first, lost], '1@n1'),
    )
  })
})

describe('sessions', () => {
  test('a violation names only the operation that had the missing write, and the one that lacks it', () => {
    const reads = [{}, { n1: 1 }, {}].map((seen, at) => read('bob', 2 * at, { seen }))
    const verdict = checkSessions(reads)
    expect(verdict).toMatchObject(violation('monotonic reads', reads.slice(1), '1@n1', '(4 to 5), although', 'seen it'))
    expect(() => checkSessions([reads[0]!, reads[0]!])).toThrow(errorNaming('argument', 'bob'))
  })

  test('an observer that was called before the write is listed first, and a write is no read', () => {
    const [observer, own] = [read('bob', 0, { seen: { n2: 1 }, return: 9 }), read('ann', 2, { seen: { n1: 1 } })]
    const history = [observer, own, write('ann', 4, { dot: ['n2', 1], seen: { n1: 1 } })]
    expect(checkSessions(history)).toMatchObject(
      violation('writes follow reads', history, 'bob', 'ann: write', 'ann: read'),
    )
    expect(checkSessions([history[2]!, read('ann', 6, { seen: {} })], ['monotonic reads']).kind).toBe('ok')
  })
})

describe('session versions', () => {
  const versioned = (counter: number, writer = 'a', key = 'x') => ({ version: [counter, writer] as const, key })

  test('versions are ordered by counter and then by writer, and a violation names both', () => {
    const endingIn = (last: Operation) => checkSessionVersions([write('ann', 0, versioned(2, 'b')), last])
    expect(kinds(endingIn(read('ann', 2, versioned(3, 'a'))), endingIn(read('ann', 2, versioned(2, 'c'))))).toBe(
      'ok,ok',
    )
    expect(endingIn(read('ann', 2, versioned(2, 'a')))).toMatchObject({
      anomaly: 'read your writes',
      explanation: expect.stringMatching(naming('returned version 2@a', '2@b')),
    })
    expect(endingIn(write('ann', 2, versioned(1, 'c')))).toMatchObject({
      anomaly: 'monotonic writes',
      explanation: expect.stringMatching(naming('wrote version 1@c', '2@b')),
    })
  })

  test('failed writes, writes without a version and other operations are ignored', () => {
    const others = [
      write('ann', 2, { ...versioned(9), outcome: 'failed' }),
      write('ann', 2),
      write('ann', 2, { ...versioned(9), name: 'touch' }),
    ]
    for (const other of others)
      expect(checkSessionVersions([write('ann', 0, versioned(1)), other, read('ann', 4, versioned(1))]).kind).toBe('ok')
  })

  test('a read also depends on what came before a write that was called later', () => {
    const history = [
      read('bob', 0, { ...versioned(1, 'a', 'y'), return: 5 }),
      write('ann', 1, versioned(1)),
      write('ann', 7, versioned(1, 'a', 'y')),
      read('bob', 6),
    ]
    expect(checkSessionVersions(history)).toMatchObject({ anomaly: 'monotonic reads, monotonic writes' })
  })

  test('reads without versions must all return one value, and guarantees must be known', () => {
    expect(checkSessionVersions([read('bob', 0), read('bob', 2)]).kind).toBe('ok')
    expect(() => checkSessionVersions([read('bob', 0), read('bob', 2, { output: 1 })])).toThrow(
      errorNaming('argument', 'version'),
    )
    expect(() => checkSessionVersions([], ['causal' as never])).toThrow(errorNaming('argument', 'causal'))
  })
})

describe('convergence', () => {
  const seenBy = (replica: string, at: number, seen: Observation['seen'], bytes: Observation['bytes'] = '') => ({
    replica,
    at,
    seen,
    bytes,
  })

  test('observations count in the order of their times', () => {
    expect(checkConvergence([seenBy('a', 2, { a: 2 }), seenBy('a', 1, { a: 1 })]).kind).toBe('ok')
  })

  test('bytes are compared by content, and reported in hex with their dots', () => {
    const check = (seen: Observation['seen'], last: number) =>
      checkConvergence([seenBy('a', 1, seen, Uint8Array.of(1, 2)), seenBy('b', 2, seen, Uint8Array.of(1, last))])
    expect(check('dots', 2).kind).toBe('ok')
    expect(check({ a: 1 }, 255)).toMatchObject({ operations: [{ output: '0102' }, { output: '01ff', seen: { a: 1 } }] })
    expect(check('dots', 255)).not.toHaveProperty('operations.0.seen')
    expect(checkConvergence([seenBy('a', 1, 'x', 'one'), seenBy('b', 1, { 0: 0 }), seenBy('c', 1, '')]).kind).toBe('ok')
  })

  test.each([{ replica: 1 }, { seen: 1 }, { bytes: 1 }])('an observation with %j is rejected', part => {
    const observation = { ...seenBy('a', 1, {}), ...part } as never
    expect(() => checkConvergence([observation])).toThrow(errorNaming('argument', 'observation'))
  })
})

describe('acknowledged updates', () => {
  const inReads = (...history: History) => checkAcknowledged(history, [], { inReads: true })

  test('a read must see each write that returned before it, also if an earlier one is still open', () => {
    const [open, quick] = [{ ...first, return: 20 }, write('eve', 1, { dot: ['n2', 1], seen: {} })]
    const blind = read('bob', 4, { seen: {} })
    expect(inReads(open, quick, blind)).toMatchObject(
      violation('acknowledged update not read', [quick, blind], 'bob', '1@n2', 'eve'),
    )
    expect(kinds(inReads(open, quick, { ...blind, seen: { n2: 1 } }), inReads(quick, unanswered(blind)))).toBe('ok,ok')
  })

  test('only an acknowledged write needs a dot', () => {
    const check = (...history: History) => checkAcknowledged(history, [{ replica: 'n1', seen: {} }])
    expect(check(read('bob', 0), write('ann', 0, { outcome: 'failed' })).kind).toBe('ok')
    expect(() => check(write('ann', 0))).toThrow(errorNaming('argument', 'dot'))
  })
})
