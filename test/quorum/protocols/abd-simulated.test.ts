// The register in the simulator: linearizable under every usual fault, and each known mistake is found.
// @module-tag slow

import { abdReplica, counts, grid, weights } from 'meldkit'
import { type SimulationReport, simulate, usualFaults } from 'meldkit/simulate'
import { afterAll, describe, expect, test } from 'vitest'
import { byDepth, isLong, slow } from '../../support/depth'
import { abdMutants } from '../mutants/abd'
import { type AbdScenarioOptions, abdScenario, operateOn, persistent, type Value } from '../support/abd'
import { gapsOf, gapText } from '../support/gaps'

const from = Number(process.env.MELDKIT_SEED ?? 1)
const seeds = byDepth(80, 400, 20_000)
const notes: Record<string, number> = {}
const lines: string[] = []

/** The first member has two votes, and the rest have one each. */
const votes = (ids: readonly string[]) => ids.map((id, i) => [id, i === 0 ? 2 : 1] as const)

const addNotes = (more: Readonly<Record<string, number>>) => {
  for (const [note, times] of Object.entries(more)) notes[note] = (notes[note] ?? 0) + times
}

const held = (options: AbdScenarioOptions, count = seeds): SimulationReport => {
  const report = simulate(abdScenario(options), { seeds: count, from })
  addNotes(report.notes)
  return report
}

describe('a register is linearizable', () => {
  const cases: readonly (readonly [string, AbdScenarioOptions])[] = [
    ['on majorities of three', { nodes: 3 }],
    ['on majorities of five', { nodes: 5 }],
    [
      'when queries ask two of four and stores three',
      { nodes: 4, operate: operateOn(ids => counts(ids, { read: 2, write: 3 })) },
    ],
    ['on weighted votes', { nodes: 4, operate: operateOn(ids => weights(votes(ids), { read: 3, write: 3 })) }],
    ['on a grid', { nodes: 4, coreNodes: 4, operate: operateOn(ids => grid([ids.slice(0, 2), ids.slice(2)])) }],
    ['when a replica remembers no overwritten writes', { replica: abdReplica<Value>(null, { pastMax: 0 }) }],
    ['when nobody retries, so that failed means failed', { faults: usualFaults.filter(kind => kind !== 'retry') }],
  ]
  test.each(cases)(
    '%s',
    (_, options) => {
      expect(held(options).failure).toBeUndefined()
    },
    600_000,
  )
})

test('a register stays linearizable when busy replicas refuse requests, and retries succeed', () => {
  expect(held({ answersMax: 1, clients: 5, operations: 14, operate: persistent }).failure).toBeUndefined()
}, 600_000)

describe('every known mistake is found', () => {
  test.each(abdMutants.filter(mutant => isLong || !mutant.isLong).map(mutant => [mutant.name, mutant] as const))(
    '%s',
    { ...slow, timeout: 600_000 },
    (name, mutant) => {
      const gaps = gapsOf(abdScenario(mutant.options), byDepth(1, 3, 10), mutant.within, from)
      lines.push(`${name}: every ${gapText(gaps)} schedules here, every ${mutant.known} in protocols.md`)
      expect(gaps.found).toBeGreaterThan(0)
    },
  )
})

// Reads the notes of the correct registers above, so it needs the same tags.
test('every rare state is reached', () => {
  const rare = [
    'fast path taken',
    'written back',
    'quorum impossible',
    'late answer dropped',
    'answer of the other phase dropped',
    'answer waits for another write',
    'ask refused',
    'resume found its own tag',
    'resume found its tag overwritten',
  ]
  expect(rare.filter(note => !notes[note])).toEqual([])
})

afterAll(() => console.log([...lines, ...Object.entries(notes).map(([note, times]) => `${note}: ${times}`)].join('\n')))
