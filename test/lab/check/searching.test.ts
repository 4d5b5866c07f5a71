// The results of the searching checkers: a valid order, a small explained violation, or `unknown`.

import {
  casRegisterModel,
  checkLinearizable,
  checkSequential,
  type History,
  keyValueModel,
  listAppendModel,
  type Operation,
  queueModel,
  registerModel,
  setModel,
  versionStaleness,
} from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { visited } from '../../../src/lab/check/search-tables'
import { removableGroups } from '../../../src/lab/check/shrink-history'
import { slow } from '../../support/depth'

/** Builds an operation. An undefined output is omitted. */
function did(who: string, name: string, given: unknown, call: number, end?: number, output?: unknown): Operation {
  return {
    ...{ process: who, key: 'x', name, call },
    ...(given !== undefined && { input: given }),
    ...(output !== undefined && { output }),
    ...(end === undefined ? { outcome: 'unknown' } : { outcome: 'ok', return: end }),
  }
}

const write = (who: string, value: unknown, call: number, end?: number) => did(who, 'write', value, call, end)
const read = (who: string, value: unknown, call: number, end: number) => did(who, 'read', undefined, call, end, value)

describe('the shrunk violation', () => {
  test('of a stale read is the read and the two writes', () => {
    const noise = Array.from({ length: 40 }, (_, i) => [
      write('noise', i + 10, 10 * i, 10 * i + 1),
      read('reader', i + 10, 10 * i + 2, 10 * i + 3),
    ]).flat()
    const part = [write('alice', 1, 200.2, 200.4), write('alice', 2, 200.5, 200.6), read('bob', 1, 204, 205)]
    const verdict = checkLinearizable(registerModel(0), [...noise, ...part])
    expect(verdict).toMatchObject({ kind: 'violation', anomaly: 'impossible read', operations: part })
    expect(verdict.kind === 'violation' && verdict.explanation).toBe(
      'No valid order includes "bob: read x → 1 (204 to 205)": ' +
        'after the operations that returned before it, in any order, the state could only be 2.',
    )
  })

  test('of a value that was never written is the read alone', () => {
    const history = [write('alice', 1, 0, 1), read('bob', 7, 2, 3), write('alice', 2, 4, 5)]
    const verdict = checkLinearizable(registerModel(0), history)
    expect(verdict.kind === 'violation' && verdict.operations).toEqual([history[1]])
  })

  test('keeps an operation that was in progress unchanged', () => {
    const history = [write('alice', 1, 0, 30), read('bob', 1, 2, 3), read('carol', 0, 4, 5), read('bob', 1, 6, 7)]
    const verdict = checkLinearizable(registerModel(0), history)
    expect(verdict.kind === 'violation' && verdict.operations).toEqual(history.slice(0, 3))
  })

  test('drops the later result of an operation that was in progress', () => {
    const history = [
      did('alice', 'dequeue', undefined, 0, 100, 'a'),
      did('bob', 'dequeue', undefined, 55, 70, 'b'),
      did('carol', 'enqueue', 'a', 80, 90),
    ]
    const verdict = checkLinearizable(queueModel(), history)
    // Alice's result is dropped, because it depends on a later enqueue of "a".
    const alice = { process: 'alice', key: 'x', name: 'dequeue', call: 0, outcome: 'unknown' }
    expect(verdict.kind === 'violation' && verdict.operations).toEqual([alice, history[1]])
  })

  test('of a queue keeps all values if a dequeue has no result', () => {
    const silent = did('bob', 'dequeue', undefined, 4, 5)
    const history = [did('alice', 'enqueue', 1, 0, 1), did('alice', 'enqueue', 2, 2, 3), silent]
    const lenient = {
      ...queueModel(),
      isRead: () => false,
      about: ({ input }: Operation) => (input ? [`${input}`] : []),
    }
    expect(removableGroups(lenient, history)).toEqual([])
    expect(removableGroups(queueModel(), history.slice(0, 2))).toHaveLength(2)
  })

  test('of a job that two workers got is its enqueue and both', () => {
    const history = [
      did('alice', 'enqueue', 'a', 0, 1),
      did('alice', 'enqueue', 'b', 2, 3),
      did('bob', 'dequeue', undefined, 4, 7, 'a'),
      did('carol', 'dequeue', undefined, 4, 8, 'a'),
      did('dave', 'dequeue', undefined, 9, 10, 'b'),
    ]
    const verdict = checkLinearizable(queueModel(), history)
    expect(verdict.kind === 'violation' && verdict.operations).toEqual([history[0], history[2], history[3]])
  })

  test('of a resurrected element keeps the operations that involve it', () => {
    const history = [
      did('alice', 'add', 'a', 0, 1),
      did('alice', 'add', 'b', 2, 3),
      did('alice', 'remove', 'a', 4, 5),
      did('bob', 'read', undefined, 6, 7, ['b', 'a']),
    ]
    const verdict = checkLinearizable(setModel(), history)
    // Without "b" the read that shows it would go as well.
    expect(verdict.kind === 'violation' && verdict.operations).toEqual(history)
  })

  test('omits appends that were never read', () => {
    const history = [
      did('alice', 'append', 1, 0, 1),
      did('bob', 'append', 2, 2, 3),
      did('carol', 'read', undefined, 4, 5, [2, 1]),
      did('bob', 'append', 3, 4, 5),
    ]
    const verdict = checkLinearizable(listAppendModel(), history)
    expect(verdict.kind === 'violation' && verdict.operations).toEqual(history.slice(0, 3))
  })

  test('of a sequential violation leaves out other keys, values and reads', () => {
    const on = (key: string, operation: Operation) => ({ ...operation, key })
    const part = [write('alice', 1, 0, 1), write('alice', 2, 2, 3), read('bob', 2, 0, 1), read('bob', 1, 2, 3)]
    const others = [
      write('alice', 9, 4, 5),
      read('bob', 9, 4, 5),
      on('y', write('carol', 1, 0, 1)),
      on('y', read('carol', 1, 3, 4)),
    ]
    const verdict = checkSequential(registerModel(0), [...part, ...others])
    expect(verdict.kind === 'violation' && new Set(verdict.operations)).toEqual(new Set(part))
    expect(verdict.kind === 'violation' && verdict.explanation).toContain('"bob: read x → 1 (2 to 3)"')
  })
})

describe('sequential consistency', () => {
  // Litmus histories: `wx1` writes 1 to x, `ry0` reads the initial value of y.
  const litmus = (text: string): History =>
    text.split('|').flatMap((one, p) =>
      one
        .trim()
        .split(/\s+/)
        .map((word, i): Operation => {
          const value = { [word[0] === 'w' ? 'input' : 'output']: Number(word[2]) }
          const name = word[0] === 'w' ? 'write' : 'read'
          return {
            process: `p${p}`,
            key: word[1] as string,
            name,
            ...value,
            outcome: 'ok',
            call: 2 * i,
            return: 2 * i + 1,
          }
        }),
    )

  test.each([
    ['wx1 rx2 | wx2 rx1', 'violation'],
    ['wx1 | wx2 rx1 rx2', 'violation'],
    ['wx1 ry0 wy1 rx1 | wx2 ry0 wy2 rx2', 'violation'],
    ['wx1 wy1 | ry1 wx2 | rx2 rx1', 'violation'],
    ['wx1 | wy1 | rx1 ry0 | ry1 rx0', 'violation'],
    ['wx1 ry0 | wy1 rx0', 'violation'],
    ['wx1 ry0 | wy1 rx1', 'ok'],
    ['wx1 wx2 | rx0 rx0 rx1 rx2', 'ok'],
    ['wx1 | rx1 rx0', 'violation'],
    ['rx1 | rx0 rx1 | wx1', 'ok'],
  ])('%s: %s', (text, kind) => {
    expect(checkSequential(registerModel(0), litmus(text)).kind).toBe(kind)
  })

  test('each key alone has an order, both together have none', () => {
    const history = litmus('wx1 ry0 | wy1 rx0')
    for (const wanted of ['x', 'y']) {
      expect(
        checkSequential(
          registerModel(0),
          history.filter(({ key }) => key === wanted),
        ).kind,
      ).toBe('ok')
    }
    expect(checkSequential(registerModel(0), history).kind).toBe('violation')
  })
})

describe('staleness in versions', () => {
  const versions = (count: number) => Array.from({ length: count }, (_, i) => write('alice', i + 1, 2 * i, 2 * i + 1))

  test.each([1, 2, 3, 5, 8, 20])('a read that needs the %i newest versions has that k', k => {
    const history = [...versions(20), read('bob', 21 - k, 50, 51)]
    expect(versionStaleness(registerModel(0), history)).toMatchObject({ kind: 'ok', k })
  })

  test('a read of an unwritten value has no k', () => {
    const history = [...versions(3), read('bob', 9, 50, 51)]
    expect(versionStaleness(registerModel(0), history)).toMatchObject({ kind: 'violation', operations: [history[3]] })
  })

  test('kMax must be a whole number', () => {
    expect(() => versionStaleness(registerModel(), [], { kMax: 0 })).toThrow('kMax must be a whole number')
  })
})

test('of two equal writes the one that ends first may come first', () => {
  const history = [
    write('alice', 1, 0, 100),
    write('bob', 1, 1, 10),
    write('carol', 2, 20, 30),
    read('dave', 2, 31, 32),
    read('dave', 1, 40, 50),
  ]
  expect(checkLinearizable(registerModel(0), history).kind).toBe('ok')
})

describe('giving up', () => {
  /** Many concurrent writes and a read of an unwritten value, so the search must reject every order. */
  const hard = [
    ...Array.from({ length: 24 }, (_, i) => did(`p${i}`, 'append', `${i}`, 0, 100)),
    did('reader', 'get', undefined, 101, 102, 'nothing'),
  ]

  test('is unknown, with advice', slow, () => {
    const verdict = checkLinearizable(keyValueModel(), hard, { stepsMax: 5000 })
    expect(verdict).toMatchObject({ kind: 'unknown', steps: 5000 })
    expect(verdict.kind === 'unknown' && verdict.reason).toContain('Allow more steps')
    expect(checkSequential(keyValueModel(), hard, { stepsMax: 5000 }).kind).toBe('unknown')
    expect(versionStaleness(keyValueModel(), hard, { stepsMax: 5000 }).kind).toBe('unknown')
  })

  test('on one key does not hide an easy violation on another', () => {
    const wrong = { ...did('z', 'get', undefined, 0, 1, 'z'), key: 'y' }
    const verdict = checkLinearizable(keyValueModel(), [...hard, wrong])
    expect(verdict.kind === 'violation' && verdict.operations).toEqual([wrong])
    expect(verdict.steps).toBeLessThan(20_000)
  })
})

test('partition can split one key into several objects', () => {
  // A field of the input selects the account.
  const registers = registerModel(0)
  const fields = {
    ...registers,
    step: (value: unknown, one: Operation) =>
      registers.step(value, { ...one, input: (one.input as { value: number }).value }),
  }
  const on = (field: string, one: Operation) => ({ ...one, input: { field, value: one.input } })
  const history = [on('a', write('alice', 1, 0, 1)), on('b', read('bob', 0, 2, 3)), on('a', read('bob', 1, 4, 5))]
  const partition = (one: Operation) => (one.input as { field: string }).field
  expect(checkLinearizable(fields, history).kind).toBe('violation')
  expect(checkLinearizable(fields, history, { partition }).kind).toBe('ok')
})

test('forty unknown writes cost nothing if they are never read', () => {
  const lost = Array.from({ length: 40 }, (_, i) => write(`lost${i}`, i + 10, i))
  const history = [...lost, write('alice', 1, 50, 51), read('bob', 0, 52, 53)]
  const verdict = checkLinearizable(registerModel(0), history)
  expect(verdict).toMatchObject({ kind: 'violation', operations: history.slice(40) })
  expect(verdict.steps).toBeLessThan(100)
  expect(checkSequential(registerModel(0), [...history, read('alice', 0, 54, 55)]).steps).toBeLessThan(100)
})

describe('models', () => {
  test('a compare-and-set that returns false constrains the state', () => {
    const cas = did('alice', 'cas', [0, 1], 0, 1, false)
    expect(checkLinearizable(casRegisterModel(0), [cas]).kind).toBe('violation')
    expect(checkLinearizable(casRegisterModel(2), [cas]).kind).toBe('ok')
  })

  test('a null output is checked, and a missing one is rejected', () => {
    const history = [did('alice', 'enqueue', 1, 0, 1), did('bob', 'dequeue', undefined, 2, 3)]
    expect(() => checkLinearizable(queueModel(), history)).toThrow('has no output')
    expect(checkLinearizable(queueModel(), [history[0]!, { ...history[1]!, output: null }]).kind).toBe('violation')
  })

  // JSON arrays turn undefined into null, which the state table must not confuse.
  test('a dequeue without a result differs from one on an empty queue', () => {
    const history = [
      did('alice', 'enqueue', 1, 0, 1),
      did('bob', 'dequeue', undefined, 2, 3, null),
      did('carol', 'dequeue', undefined, 0),
    ]
    expect(checkLinearizable(queueModel(), history).kind).toBe('ok')
  })

  test('records are equal whatever the order of their keys', () => {
    const history = [write('alice', { a: 1, b: [2] }, 0, 1), read('bob', { b: [2], a: 1 }, 2, 3)]
    expect(checkLinearizable(registerModel(), history).kind).toBe('ok')
  })

  test.each([
    [registerModel(), 'the model "register" supports read and write'],
    [casRegisterModel(), 'supports read, write and cas'],
    [setModel(), 'supports add, remove and read'],
    [queueModel(), 'supports enqueue and dequeue'],
    [listAppendModel(), 'supports append and read'],
    [keyValueModel(), 'supports get, put and append'],
  ])('a model rejects unsupported operations (%#)', (model, message) => {
    const check = () => checkLinearizable<never>(model as never, [did('alice', 'increment', 1, 0, 1)])
    expect(check).toThrow(new RegExp(message, 'i'))
  })
})

test('a full visited set may forget records, but has no false positives', slow, () => {
  const small = visited(2, 256)
  const known = new Set<string>()
  for (let i = 0; i < 5000; i++) {
    const record = [(i * 7919) % 601, i % 3] as const
    small.record.set(record)
    const isNew = small.add()
    if (!known.has(record.join())) expect(isNew).toBe(true)
    known.add(record.join())
  }
  const large = visited(2)
  let added = 0
  for (let i = 0; i < 5000; i++) {
    large.record.set([(i * 7919) % 601, i % 3])
    if (large.add()) added++
  }
  expect(added).toBe(known.size)
})

test('a violation ends at the return that proves it, even if the search got stuck earlier', () => {
  // Until Alice's dequeue returns, it may have taken "a", which would explain Bob's empty queue.
  const needed = [
    did('eve', 'enqueue', 'a', 0, 1),
    did('alice', 'dequeue', undefined, 2, 9, 'b'),
    did('bob', 'dequeue', undefined, 3, 4, null),
  ]
  const later = [10, 12, 14].map(call => did('eve', 'dequeue', undefined, call, call + 1, 'never enqueued'))
  const verdict = checkLinearizable(queueModel(), [...needed, ...later])
  const operations = verdict.kind === 'violation' ? verdict.operations : []
  expect(needed).toEqual(expect.arrayContaining([...operations]))
  expect(checkLinearizable(queueModel(), operations).kind).toBe('violation')
})

test.each([
  [5, '"4". Allow'],
  [6, '"4" and 1 more. Allow'],
])('an undecided search of %i keys names five', (length, text) => {
  const history = Array.from({ length }, (_, key) =>
    [0, 2, 4].map(call => ({ ...write(`p${key}`, call, call, call + 1), key: `${key}` })),
  )
  expect(checkLinearizable(registerModel(), history.flat(), { stepsMax: 1 })).toMatchObject({
    kind: 'unknown',
    reason: expect.stringContaining(text),
  })
})
