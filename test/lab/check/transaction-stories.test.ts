// A minimal history for each anomaly, with the levels that forbid it.

import { checkTransactions, type IsolationLevel, isolationLevels, parseHistory, verdictText } from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { transaction } from './support/transactions'

/** Returns the anomaly at each level, weakest first. */
function namesOf(texts: readonly string[], order?: 'process' | 'realtime'): readonly string[] {
  const history = texts.map(transaction)
  return isolationLevels.map(level => {
    const verdict = checkTransactions(history, level, order === undefined ? {} : { order })
    return verdict.kind === 'violation' ? verdict.anomaly : verdict.kind
  })
}

const everywhere = (name: string) => [name, name, name, name]
const fromSnapshots = (name: string) => ['ok', name, name, name]

test.each<readonly [story: string, texts: readonly string[], names: readonly string[]]>([
  ['a cycle of appends', ['a: x+1 y+1', 'b: x+2 y+2', 'c: x[1 2] y[2 1]'], everywhere('G0')],
  ['two transactions read each other', ['a: x+1 y[1]', 'b: y+1 x[1]'], everywhere('G1c')],
  ['a read of what was rolled back', ['!a: x+1', 'b: x[1]'], everywhere('G1a')],
  ['an append to what was rolled back', ['!a: x+1', 'b: x+2', 'c: x[1 2]'], everywhere('dirty update')],
  ['a read between two appends of another', ['a: x+1 x+2', 'b: x[1]', 'c: x[1 2]'], everywhere('G1b')],
  ['a transaction misses its own append', ['a: x+1 x[]'], everywhere('internal inconsistency')],
  ['a transaction reads its own later append', ['a: x[1] x+1'], everywhere('internal inconsistency')],
  ['two reads in no common order', ['a: x+1', 'b: x+2', 'c: x[1 2]', 'd: x[2 1]'], everywhere('incompatible order')],
  ['reordered appends of one transaction', ['a: x+1 x+2', 'c: x[2 1]'], everywhere('incompatible order')],
  ['a missing append of a transaction', ['a: x+1 x+2', 'c: x[2]'], everywhere('incompatible order')],
  ['an append twice', ['a: x+1', 'b: x[1 1]'], everywhere('duplicate')],
  ['a value that nobody appended', ['a: x[7]'], everywhere('value out of thin air')],
  ['an answered append that was lost', ['a: x+1 y+1', 'b: x+2 y+2', 'c: x[1 2] y[2]'], everywhere('G0')],
  ['a list that changes while it is read', ['a: x[] x[1]', 'b: x+1'], fromSnapshots('internal inconsistency')],
  ['a lost update', ['a: x[] x+1', 'b: x[] x+2'], fromSnapshots('lost update')],
  ['read skew', ['a: x+1 y+1', 'b: x[1] y[]'], fromSnapshots('G-single')],
  [
    'two readers see two appends in different orders',
    ['a: x+1', 'b: y+1', 'c: x[1] y[]', 'd: x[] y[1]'],
    fromSnapshots('G-nonadjacent'),
  ],
  ['write skew', ['a: x[] y+1', 'b: y[] x+1'], ['ok', 'ok', 'G2', 'G2']],
  ['a read of the past', ['a 1-2: x+1', 'b 3-4: x[]'], ['ok', 'ok', 'ok', 'G-single-realtime']],
  ['a read of the future', ['a 3-4: x+1', 'b 1-2: x[1]'], ['ok', 'ok', 'ok', 'G1c-realtime']],
  ['touching intervals are concurrent', ['a 1-2: x+1', 'b 2-4: x[]'], everywhere('ok')],
  ['an unknown transaction that was read has committed', ['?a: x+1 y+1', 'b: x[1] y[]'], fromSnapshots('G-single')],
  ['an unknown transaction that was never read is ignored', ['?a 1-2: x+1 y+1', 'b 3-4: x[] y[]'], everywhere('ok')],
])('%s', (_, texts, names) => {
  expect(namesOf(texts)).toEqual(names)
})

test('process order catches a session that misses its own append', () => {
  const texts = ['a 1-2: x+1', 'a 3-4: x[]']
  expect(namesOf(texts)).toEqual(['ok', 'ok', 'ok', 'G-single-realtime'])
  expect(namesOf(texts, 'process').slice(0, 3)).toEqual(['ok', 'G-single-process', 'G-single-process'])
})

describe('the explanation', () => {
  const textOf = (texts: readonly string[], level: IsolationLevel) =>
    verdictText(checkTransactions(texts.map(transaction), level))

  test('justifies each edge of the cycle', () => {
    expect(textOf(['a: x[] y+1', 'b: y[] x+1'], 'serializable')).toBe(
      'serializable: violated (G2). No valid order exists: a (0 to 9) comes before b (0 to 9), ' +
        'whose 1 in "x" it did not see; b (0 to 9) comes before a (0 to 9), whose 1 in "y" it did not see.',
    )
  })

  test('includes only the reader that saw the order of two appends', () => {
    const history = ['a: x+1 y+1', 'b: x+2 y+2', 'c: x[1 2]', 'd: y[2 1]', 'e: x[1]'].map(transaction)
    const verdict = checkTransactions(history, 'read committed')
    if (verdict.kind !== 'violation') throw new Error(verdict.kind)
    expect(verdict.operations.map(operation => operation.process)).toEqual(['a', 'b', 'c', 'd'])
    expect(verdict.explanation).toContain('which appended 2 to "x" after its 1, as c (0 to 9) read them')
  })
})

test('histories of Jepsen are read as they are', () => {
  const text = `
    {"type":"invoke","process":0,"f":"txn","value":[["r",3,null],["append",3,1]]}
    {"type":"invoke","process":1,"f":"txn","value":[["r",3,null]]}
    {"type":"ok","process":0,"f":"txn","value":[["r",3,null],["append",3,1]]}
    {"type":"ok","process":1,"f":"txn","value":[["r",3,null]]}
    {"type":"invoke","process":0,"f":"txn","value":[["r",3,null]]}
    {"type":"ok","process":0,"f":"txn","value":[["r",3,null]]}`
  const verdict = checkTransactions(parseHistory(text), 'strict serializable')
  expect(verdict.kind === 'violation' && verdict.anomaly).toBe('G-single-realtime')
})

describe('rejects', () => {
  const check = (...operations: readonly object[]) =>
    checkTransactions(
      operations.map(one => ({ ...transaction('a: x+1'), ...one })),
      'serializable',
    )

  test.each([
    ['another operation', { name: 'read' }, /must be called txn, in "a: read/],
    ['no steps', { input: undefined, output: undefined }, /needs its steps as input/],
    ['an invalid step', { input: [['w', 'x', 1]], output: undefined }, /got \["w","x",1\]/],
    ['an invalid list', { input: [['r', 'x', 1]], output: undefined }, /\["r", key, list or null\]/],
    ['an invalid key', { input: [['r', {}, null]], output: undefined }, /\["append", key, value\]/],
    ['an output that does not match the input', { output: [['append', 'x', 2]] }, /must repeat the steps/],
  ])('%s', (_, change, message) => {
    expect(() => check(change)).toThrow(message)
  })

  test('a duplicate value, unless one append failed', () => {
    expect(() => check({}, { process: 'b' })).toThrow(/must be appended once to a list, got 1 for "x"/)
    expect(check({}, { process: 'b', outcome: 'failed' }).kind).toBe('ok')
  })

  test('unknown levels and orders', () => {
    expect(() => checkTransactions([], 'repeatable read' as IsolationLevel)).toThrow(/level must be one of/)
    expect(() => checkTransactions([], 'serializable', { order: 'time' as 'process' })).toThrow(/order must be one of/)
  })
})
