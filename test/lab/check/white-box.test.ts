// The checkers that use internal metadata: convergence of replicas, and durability of acknowledged updates.

import { InvariantError } from 'meldkit'
import { checkAcknowledged, checkConvergence, type Observation, type Operation } from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { diceFrom, seed } from './support/dice'
import { kindOf } from './support/kind'
import { mustEqual, runs } from './support/register-histories'
import { converges, lasts, randomEnd, randomObservations, randomUpdates } from './support/white-box'

describe('convergence', () => {
  test('agrees with its definition, and reports self-contained violations', () => {
    const dice = diceFrom(seed)
    const found = new Map<string, number>()
    for (let run = 0; run < runs; run++) {
      const seen = randomObservations(dice)
      const verdict = checkConvergence(seen)
      mustEqual(verdict.kind === 'ok', converges(seen), seen)
      const kind = verdict.kind === 'violation' ? verdict.anomaly : verdict.kind
      found.set(kind, (found.get(kind) ?? 0) + 1)
      if (verdict.kind !== 'violation') continue
      const part = verdict.operations.map(({ process: replica, seen, output, call }) => ({
        replica,
        seen: seen!,
        bytes: output as string,
        at: call,
      }))
      mustEqual(part.length === 2 && converges(part), false, part)
    }
    expect(
      Math.min(...['ok', 'seen shrank', 'same dots, other bytes'].map(kind => found.get(kind) ?? 0)),
    ).toBeGreaterThan(runs / 30)
  })

  const at = (replica: string, seen: Observation['seen'], bytes: Observation['bytes'], when: number): Observation => ({
    replica,
    seen,
    bytes,
    at: when,
  })

  test('a string in `seen` is compared literally', () => {
    expect(checkConvergence([at('n1', 'a', 'x', 1), at('n2', 'a', 'x', 2), at('n1', 'b', 'y', 3)]).kind).toBe('ok')
    expect(checkConvergence([at('n1', 'a', 'x', 1), at('n2', 'a', 'y', 2)]).kind).toBe('violation')
    // A string never equals a vector, even if it looks like one.
    expect(checkConvergence([at('n1', '[["n1",1]]', 'x', 1), at('n2', { n1: 1 }, 'y', 2)]).kind).toBe('ok')
  })

  test('a zero counter equals a missing one', () => {
    expect(checkConvergence([at('n1', { n2: 0, n1: 1 }, 'x', 1), at('n2', { n1: 1 }, 'y', 2)]).kind).toBe('violation')
  })

  test('finds a temporary divergence', () => {
    const verdict = checkConvergence([
      at('n1', { n1: 1, n2: 1 }, 'ab', 1),
      at('n2', { n1: 1, n2: 1 }, 'ba', 2),
      at('n1', { n1: 2, n2: 1 }, 'c', 3),
      at('n2', { n1: 2, n2: 1 }, 'c', 4),
    ])
    expect(verdict.kind === 'violation' && verdict.anomaly).toBe('same dots, other bytes')
  })

  test('ids such as __proto__ are ids', () => {
    const strange = JSON.parse('{"__proto__":1,"constructor":2}') as Record<string, number>
    const less = JSON.parse('{"constructor":2}') as Record<string, number>
    const shrunk = checkConvergence([at('n1', strange, 'x', 1), at('n1', less, 'y', 2)])
    expect(shrunk.kind === 'violation' && shrunk.anomaly).toBe('seen shrank')
  })

  test('rejects malformed observations', () => {
    expect(() => checkConvergence([at('n1', {}, '', Number.NaN)])).toThrow(InvariantError)
    expect(() => checkConvergence([at('n1', { n1: -1 }, '', 0)])).toThrow(InvariantError)
  })
})

describe('acknowledged updates', () => {
  test('agree with their definition, and violations are self-contained', () => {
    const dice = diceFrom(seed)
    const found = new Map<string, number>()
    for (let run = 0; run < runs; run++) {
      const operations = randomUpdates(dice)
      const inReads = run % 3 > 0
      const seenAtEnd = randomEnd(dice)
      const verdict = checkAcknowledged(operations, seenAtEnd, { inReads })
      mustEqual(kindOf(verdict) === 'ok', lasts(operations, seenAtEnd, inReads), [operations, seenAtEnd])
      const kind = verdict.kind === 'violation' ? verdict.anomaly : verdict.kind
      found.set(kind, (found.get(kind) ?? 0) + 1)
      if (verdict.kind === 'violation')
        mustEqual(lasts(verdict.operations, seenAtEnd, inReads), false, verdict.operations)
    }
    const kinds = ['ok', 'acknowledged update lost', 'acknowledged update not read']
    expect(Math.min(...kinds.map(kind => found.get(kind) ?? 0))).toBeGreaterThan(runs / 30)
  })

  test('a read that started before the acknowledgment may miss the write', () => {
    const add: Operation = { process: 'a', key: 'x', name: 'add', dot: ['n1', 1], outcome: 'ok', call: 0, return: 5 }
    const read: Operation = { process: 'b', key: 'x', name: 'read', seen: {}, outcome: 'ok', call: 5, return: 9 }
    expect(checkAcknowledged([add, read], [], { inReads: true }).kind).toBe('ok')
    expect(checkAcknowledged([add, { ...read, call: 6 }], [], { inReads: true }).kind).toBe('violation')
    expect(checkAcknowledged([add, { ...read, call: 6, key: 'y' }], [], { inReads: true }).kind).toBe('ok')
  })

  test.each(['n1', 'constructor'])('a write of %s with counter 0 is lost on a replica without its entry', writer => {
    const add: Operation = { process: 'a', key: 'x', name: 'add', dot: [writer, 0], outcome: 'ok', call: 0, return: 5 }
    const complete = { replica: 'n2', seen: { [writer]: 0 } }
    expect(checkAcknowledged([add], [complete]).kind).toBe('ok')
    expect(checkAcknowledged([add], [complete, { replica: 'n3', seen: { n3: 1 } }])).toMatchObject({
      kind: 'violation',
      anomaly: 'acknowledged update lost',
      operations: [add],
      explanation: expect.stringContaining(`n3 has not seen 0@${writer}`),
    })
  })
})
