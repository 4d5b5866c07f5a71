// Every function of meldkit/clocks treats a stored or hand-written clock like the original, or refuses it.

import { readFileSync } from 'node:fs'
import { InvariantError, replicaId } from 'meldkit'
import * as clocks from 'meldkit/clocks'
import * as quorum from 'meldkit/quorum'
import { describe, expect, test } from 'vitest'
import { versionOf } from '../../src/clocks/checked/causal-context'
import { counterOf as uncheckedCounterOf } from '../../src/clocks/version-vector'
import { slow } from '../support/depth'
import { filesIn, root } from '../support/source'
import { formsOf, type Samples, samples } from './samples'

type Kind = keyof typeof samples
type Callable = (...args: unknown[]) => unknown
const functions = { ...clocks, versionOf }
type Name = {
  [Key in keyof typeof functions]: (typeof functions)[Key] extends (...args: never) => unknown ? Key : never
}[keyof typeof functions]

const parameters: Record<Name, readonly Kind[]> = {
  addRange: ['context', 'key', 'from', 'to'],
  causalContextFromJson: ['context'],
  causalContextToJson: ['context'],
  compareDots: ['dot', 'dot'],
  compareVectorClocks: ['vector', 'vector'],
  compareVersions: ['vector', 'vector'],
  contextLeq: ['context', 'context'],
  contextOf: ['vector'],
  contextsDisjoint: ['context', 'context'],
  countDots: ['context'],
  counterOf: ['vector', 'key'],
  currentValues: ['dotted'],
  discardSeen: ['dotted', 'vector'],
  dot: ['key', 'number'],
  dotFromJson: ['dot'],
  dotText: ['dot'],
  dotToJson: ['dot'],
  dottedContext: ['dotted'],
  dottedValuesFromJson: ['dotted'],
  dottedValuesToJson: ['dotted'],
  emptyContext: [],
  emptyDottedValues: [],
  emptyReplicaMap: [],
  getOf: ['map', 'key'],
  hasSeen: ['context', 'key', 'integer'],
  highestOf: ['context', 'key'],
  hlcAhead: ['stamp', 'number'],
  hlcParts: ['stamp'],
  hlcReceive: ['stamp', 'stamp', 'number'],
  hlcTick: ['stamp', 'number'],
  isStable: ['matrix', 'membership', 'dot'],
  itcCompare: ['itc', 'itc'],
  itcEvent: ['itc'],
  itcFork: ['itc'],
  itcJoin: ['itc', 'itc'],
  itcLeq: ['itc', 'itc'],
  itcPeek: ['itc'],
  itcReceive: ['itc', 'itc'],
  itcSend: ['itc'],
  itcStampFromJson: ['itc'],
  itcStampToJson: ['itc'],
  itcText: ['itc'],
  joinContexts: ['context', 'context'],
  joinDottedValues: ['dotted', 'dotted'],
  joinMatrices: ['matrix', 'matrix'],
  joinReplicaMaps: ['map', 'map', 'callback'],
  joinVersions: ['vector', 'vector'],
  lamportReceive: ['integer', 'integer'],
  lamportTick: ['integer'],
  lamportTime: ['number'],
  lamportTimeFromJson: ['integer'],
  lamportTimeToJson: ['integer'],
  mapReplicas: ['map', 'callback'],
  matrixClock: ['number'],
  matrixClockFromJson: ['matrix'],
  matrixClockToJson: ['matrix'],
  matrixUpdate: ['matrix', 'integer', 'key', 'vector'],
  parseItc: ['itcText'],
  prefixOf: ['context', 'key'],
  rangeContext: ['key', 'from', 'to'],
  replicaIdParts: ['id'],
  replicaMapOf: ['entries'],
  setOf: ['map', 'key', 'value'],
  stableVector: ['matrix', 'membership'],
  stamp: ['number'],
  stampFromJson: ['stamp'],
  stampToJson: ['stamp'],
  subtractContexts: ['context', 'context'],
  vectorClock: ['optionalVector'],
  vectorClockFromJson: ['vector'],
  vectorClockReceive: ['vector', 'key', 'vector'],
  vectorClockTick: ['vector', 'key'],
  vectorClockToJson: ['vector'],
  versionLeq: ['vector', 'vector'],
  versionOf: ['context'],
  versionVector: ['exactVector'],
  versionVectorFromJson: ['vector'],
  versionVectorToJson: ['vector'],
  writeDotted: ['dotted', 'vector', 'value', 'key'],
}

/** Returns a call's result as JSON, or `refused`. */
function outcomeOf(run: Callable, args: readonly unknown[]): string {
  try {
    // A function may return its argument, which then keeps an unrelated property.
    return String(JSON.stringify(run(...args))).replaceAll(',"__typename":"Clock"', '')
  } catch (error) {
    return error instanceof InvariantError ? 'refused' : String(error)
  }
}

/** A callback for `joinReplicaMaps` and `mapReplicas`. */
const larger = (a: number, b: unknown): number => (typeof b === 'number' ? Math.max(a, b) : a + 1)

/** Returns the calls that treat a form differently from its clock, or do not refuse a malformed argument. */
function problemsOf(run: Callable, kinds: readonly Kind[], readsText = false): string[] {
  const argumentsAt = (round: number) =>
    kinds.map((kind, at) => {
      const { valid }: Samples = samples[kind]
      return kind === 'callback' ? larger : valid[(round + at) % valid.length]
    })
  return kinds.flatMap((kind, at) => {
    const own: Samples = samples[kind]
    const differing = own.valid.flatMap((_, round) => {
      const args = argumentsAt(round)
      const expected = outcomeOf(run, args)
      // Some valid interval tree stamps cannot be joined or ticked.
      if (/^\w*Error/.test(expected) || (expected === 'refused' && kind !== 'itc'))
        return [`call ${round}: ${expected}`]
      return formsOf(own, args[at]).flatMap((form, i) => {
        const got = outcomeOf(run, args.with(at, form))
        return got === expected ? [] : [`argument ${at}, clock ${round}, form ${i}: ${got.slice(0, 80)}`]
      })
    })
    const accepted = own.malformed.flatMap((input, i) => {
      const got = outcomeOf(run, argumentsAt(1).with(at, input))
      const isText = readsText && (input === '{"a":1}' || input === ' 1')
      return got === 'refused' || isText ? [] : [`argument ${at}, malformed ${i}: ${got.slice(0, 80)}`]
    })
    return [...differing, ...accepted]
  })
}

describe('arguments', () => {
  test('the table lists every function', () => {
    const names = Object.entries(functions).flatMap(([name, value]) => (typeof value === 'function' ? [name] : []))
    expect(Object.keys(parameters).sort()).toEqual(names.sort())
  })

  test.each(Object.entries(parameters))('%s accepts every form and refuses malformed input', slow, (name, kinds) => {
    expect(problemsOf(functions[name as Name] as Callable, kinds, name.endsWith('FromJson'))).toEqual([])
  })

  test('a function without checks fails in both respects', () => {
    const problems = problemsOf(uncheckedCounterOf as Callable, parameters.counterOf).join('\n')
    expect(problems).toMatch(/form \d+: 0/)
    expect(problems).toMatch(/malformed \d+: TypeError/)
  })
})

describe('stored and hand-written clocks', () => {
  const unsorted = { ids: [replicaId('b'), replicaId('a')], values: [1, 2] }

  test('constructors keep their argument', () => {
    expect(clocks.counterOf(clocks.vectorClock({ a: 1 }), 'a')).toBe(1)
    expect(clocks.versionVector(new Map([['a', 1]]))).toEqual({ ids: ['a'], values: [1] })
  })

  test('the order of ids does not matter', () => {
    const sorted = clocks.versionVector({ a: 2, b: 1 })
    expect(clocks.compareVectorClocks(unsorted, sorted)).toBe('equal')
    expect(clocks.joinVersions(unsorted, sorted).ids).toEqual(['a', 'b'])
  })

  test('a counter from a bigint column is a number', () => {
    expect(clocks.vectorClockTick({ ids: ['a'], values: ['1'] } as never, 'a').values).toEqual([2])
    expect(clocks.lamportReceive('9' as never, '10' as never)).toBe(11)
    expect(clocks.hlcTick('5' as never, 0)).toBe(6)
  })

  test('plain objects are compared by their counters', () => {
    expect(clocks.compareVectorClocks({ a: 1 }, { a: 2 })).toBe('before')
    expect(clocks.compareVectorClocks({ a: 1, b: 0 }, { a: 1 })).toBe('equal')
  })

  test('a join that adds nothing returns its first argument, also if that is a copy', () => {
    for (const clock of samples.vector.valid as clocks.VectorClock[]) {
      const copy = structuredClone(clock)
      expect(clocks.joinVersions(clock, copy)).toBe(clock)
      expect(clocks.joinVersions(copy, clock)).toBe(copy)
    }
  })

  test.each([2, 40])('a clock of %i replicas is read again after its owner adds one', size => {
    const ids = Array.from({ length: size }, (_, i) => replicaId(`r${100 + i}`))
    const arrays = { ids, values: ids.map(() => 1) }
    const plain = clocks.vectorClockToJson(arrays)
    expect([clocks.counterOf(arrays, 'a'), clocks.counterOf(plain, 'a')]).toEqual([0, 0])
    arrays.ids.push(replicaId('a'))
    arrays.values.push(5)
    plain.a = 5
    expect([clocks.counterOf(arrays, 'a'), clocks.counterOf(plain, 'a')]).toEqual([5, 5])
  })

  test('a range from 1 to 0 is empty, and a reversed one is refused', () => {
    expect(clocks.rangeContext('a', 1, 0)).toBe(clocks.emptyContext())
    expect(() => clocks.rangeContext('a', 5, 2)).toThrow(InvariantError)
  })

  test('calls that worked without the checks still do', () => {
    expect(['a', 'b'].map(clocks.vectorClock)).toEqual([clocks.vectorClock(), clocks.vectorClock()])
    expect(clocks.hasSeen(clocks.rangeContext('a', 1, Infinity), 'a', 99)).toBe(true)
    const stored = clocks.vectorClockToJson(clocks.vectorClockTick({}, 'ann@example.com'))
    expect(clocks.counterOf(clocks.vectorClockFromJson(stored), 'ann@example.com')).toBe(1)
  })

  test('a counter beyond the largest dot fits only a vector clock', () => {
    const clock = clocks.vectorClockFromJson({ a: clocks.counterMax + 1 })
    expect(clocks.joinVersions(clock, { a: 1 })).toBe(clock)
    expect(() => clocks.versionVectorToJson(clock)).toThrow(InvariantError)
    expect(() => clocks.contextOf(clock)).toThrow(InvariantError)
  })

  test.each<[() => unknown, RegExp]>([
    [() => clocks.vectorClock({ a: -1 }), /^Vector clock: expected the counter of "a" to be .* got -1\. Check the/],
    [() => clocks.counterOf('{"a":1}' as never, 'a'), /Read JSON text with versionVectorFromJson/],
    [() => clocks.counterOf(Promise.resolve() as never, 'a'), /got a Promise\. Pass counters such as/],
    [() => clocks.counterOf({ ...unsorted, c: 1 }, 'c'), /beside `ids` and `values`, got "c"\. Remove it/],
    [() => clocks.counterOf({ ids: ['a', 'a'], values: [1, 2] } as never, 'a'), /each id once, got "a"\. Remove/],
    [() => clocks.counterOf(clocks.rangeContext('a', 1, 2) as never, 'a'), /Convert a causal context with versionOf/],
    [() => clocks.countDots(unsorted as never), /Convert a version vector with contextOf/],
    [() => clocks.vectorClockTick({}, 7 as never), /expected a replica id, got 7\. Pass a string/],
    [() => clocks.vectorClockFromJson('{"a":'), /expected JSON text.*check that it is complete/],
  ])('an error names its cause and remedy: %#', (run, message) => {
    expect(run).toThrow(message)
  })
})

test('meldkit/quorum exports the same dotted version vectors', () => {
  expect(quorum.writeDotted).toBe(clocks.writeDotted)
})

test('only entry points import the checked functions', () => {
  const importsChecked = (path: string) => /from '[./\w]*\/checked\//.test(readFileSync(`${root}src/${path}`, 'utf8'))
  const importers = filesIn('src', '.ts').filter(importsChecked)
  expect(importers.filter(path => path !== 'index.ts')).toEqual(['entries/clocks.ts'])
})
