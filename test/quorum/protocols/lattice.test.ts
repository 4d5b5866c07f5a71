// Lattice reads are comparable, monotonic and include all acknowledged updates. Their mutants are caught.

import { operationId } from 'meldkit'
import { checkLinearizable, type History } from 'meldkit/check'
import { simulate } from 'meldkit/simulate'
import { afterAll, describe, expect, test } from 'vitest'
import { latticeRead, latticeReplica, latticeUpdate } from '../../../src/quorum/protocols/lattice'
import { counts } from '../../../src/quorum/systems/standard'
import { byDepth, isLong, slow } from '../../support/depth'
import { latticeMutants } from '../mutants/lattice-read'
import { play, table } from '../support/by-hand'
import { gapsOf, gapText } from '../support/gaps'
import { bits, bitsModel, checkOnly, type LatticeClusterOptions, latticeCluster } from '../support/lattice-cluster'
import { counted } from '../support/systems'

const check = (history: History) => checkLinearizable(bitsModel, history)
const scenarios: Readonly<Record<string, LatticeClusterOptions>> = {
  'three nodes': {},
  'five nodes': { nodes: 5 },
  'three nodes with little contention': { durationMs: 2000 },
  'reads of two and writes of four of five': { nodes: 5, sizes: [2, 4] },
  'reads of four and writes of two of five': { nodes: 5, sizes: [4, 2] },
  'three nodes, by the search for an order': { check },
}

describe('reads of a set that grows', slow, () => {
  test.each(Object.keys(scenarios))('%s', name => {
    const report = simulate(latticeCluster(name, scenarios[name]), { seeds: byDepth(24, 120, 6000) })
    expect(report.failure?.run.problem?.text).toBeUndefined()
    expect(['read at once', 'read looks again'].filter(note => report.notes[note] === undefined)).toEqual([])
  })
})

describe('a mutant is caught', () => {
  const rows: string[] = []
  afterAll(() => console.info(`schedules to detection:\n${rows.join('\n')}`))
  test.each(latticeMutants)('$name: $anomaly', slow, mutant => {
    const { name, anomaly, within, known } = mutant
    const gaps = gapsOf(
      latticeCluster(name, { ...mutant, check: checkOnly(anomaly) }),
      byDepth(1, 1, 20),
      isLong ? within * 10 : within,
    )
    rows.push(`${gapText(gaps)} (known: ${known ?? '-'}) ${name}: ${anomaly}`)
    expect(gaps.found).toBeGreaterThan(0)
  })
})

describe('step by step', () => {
  const three = ['a', 'b', 'c']
  const options = { system: counted(three), lattice: bits }
  const replicas = () => table(latticeReplica(bits), three)

  test('a read on which all agree is one round trip, and stores nothing', () => {
    const on = replicas()
    for (const name of three) on.states.set(name, 5)
    const read = play(latticeRead(operationId('alice', 1), options))
    read.reach(on, 'a', 'b')
    expect(read.outcome()).toMatchObject({ kind: 'ok', value: 5, by: ['a', 'b'] })
    expect(read.count()).toBe(3)
  })

  test('a read writes an unfinished update back before it returns', () => {
    const on = replicas()
    on.states.set('a', 1)
    const read = play(latticeRead(operationId('alice', 1), options))
    read.reach(on, 'a', 'b')
    expect(read.outcome()).toBeUndefined()
    read.reach(on, 'b', 'c')
    expect(read.outcome()).toMatchObject({ kind: 'ok', value: 1 })
    expect([...on.states.values()]).toEqual([1, 1, 1])
  })

  test('a read fails with a reason if updates interrupt every round', () => {
    const on = replicas()
    const read = play(latticeRead(operationId('alice', 1), { ...options, roundsMax: 4 }))
    for (let i = 0; i < 4; i++) {
      on.states.set('a', (on.states.get('a') ?? 0) | (1 << i))
      read.reach(on, 'a', 'b')
    }
    expect(read.outcome()).toMatchObject({
      kind: 'failed',
      reason: 'Concurrent writes interrupted all 4 rounds. Try again.',
    })
    expect(read.notes.at(-1)).toBe('read contended')
  })

  test('an update that was not acknowledged is unknown, and is resumed by making it again', () => {
    const on = replicas()
    const update = () => play(latticeUpdate(operationId('alice', 1), 2, options))
    const first = update()
    first.reach(on, 'a')
    first.deliver({ kind: 'abort' })
    expect(first.outcome()).toMatchObject({ kind: 'unknown', operation: 'alice/1' })
    const again = update()
    again.reach(on, 'a', 'b')
    expect(again.outcome()).toMatchObject({ kind: 'ok', value: null })
  })

  test('a replica omits its state only if that equals the value sent', () => {
    const { answer } = latticeReplica(bits)
    expect([1, 4].map(state => answer(state, { kind: 'store', value: 3 }))).toEqual([
      { state: 3, answer: { kind: 'holds the same' } },
      { state: 7, answer: { kind: 'holds', value: 7 } },
    ])
  })

  test('a read does not count a replica that matched before the join grew', () => {
    const on = replicas()
    on.states.set('b', 1)
    const read = play(latticeRead(operationId('alice', 1), options))
    read.reach(on, 'a', 'b')
    expect(read.outcome()).toBeUndefined()
  })

  test.each([
    [1, 3],
    [3, 1],
  ])('with quorums of %i and %i, a read needs both, and an update only the second', (read, write) => {
    const uneven = { system: counts(three, { read, write }), lattice: bits }
    const start = () => [
      play(latticeRead(operationId('a', 1), uneven)),
      play(latticeUpdate(operationId('a', 2), 2, uneven)),
    ]
    const [reached, cut] = [start(), start()]
    for (const played of reached) played.reach(replicas(), 'a')
    for (const played of cut) played.deliver({ kind: 'failure', from: 'a', call: 1, isCertain: true })
    expect(reached.map(played => played.outcome()?.kind)).toEqual([undefined, write === 1 ? 'ok' : undefined])
    expect(cut.map(played => played.outcome()?.kind)).toEqual(['failed', write === 1 ? undefined : 'unknown'])
  })

  test('reads and updates end at once if too few replicas are reachable', () => {
    const read = play(latticeRead(operationId('alice', 1), options))
    const update = play(latticeUpdate(operationId('alice', 2), 2, options))
    for (const played of [read, update]) {
      for (const from of ['a', 'b']) played.deliver({ kind: 'failure', from, call: 1, isCertain: true })
    }
    expect([read.outcome()?.kind, update.outcome()?.kind]).toEqual(['failed', 'unknown'])
  })
})
