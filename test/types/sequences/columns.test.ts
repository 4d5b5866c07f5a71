// The parents of runs are not encoded. They follow from document order and run order, plus a list of exceptions.
// @module-tag slow

import fc from 'fast-check'
import { change, decode, encode, replica, type Text, text, toJson } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { impliedParents, orderedRuns, segmentsOf } from '../../../src/types/sequences/columns'
import { type Run, rootRun } from '../../../src/types/sequences/run'
import type { SequenceState } from '../../../src/types/sequences/state'
import { textEdits } from '../../support/arbitraries/text'
import { byDepth } from '../../support/depth'
import { textHistories, textWorld } from './histories'
import { applyText } from './naive-text'

const Note: Text = text()

const nameOf = (run: Run) => `${run.start}@${run.id}`
const hangOf = (run: Run) =>
  `${nameOf(run)} ${run.side === 0 ? 'left' : 'right'} of ` +
  `${run.parent === rootRun ? 'root' : `${nameOf(run.parent!)}+${run.parentOffset}`}`

/** Returns the runs of a state in order, with their actual and their implied parents. */
function parentsOfRuns(state: SequenceState<string>) {
  const segments = segmentsOf(state.root)
  const lengths = new Map<Run, number>()
  segments.runs.forEach((run, i) => lengths.set(run, (lengths.get(run) ?? 0) + segments.lengths[i]!))
  const runs = orderedRuns(state.writerLogs, lengths)
  const order = segments.runs.map(run => runs.indexOf(run))
  const parents = impliedParents(runs.length, order, segments.offsets, segments.lengths)
  const implied = runs.map((run, i) => {
    const on = parents.runs[i]!
    const parent = on < 0 ? 'root' : `${nameOf(runs[on]!)}+${parents.offsets[i]}`
    return `${nameOf(run)} ${parents.sides[i] === 0 ? 'left' : 'right'} of ${parent}`
  })
  return { runs, lengths, actual: runs.map(hangOf), implied }
}

describe('the order of runs', () => {
  test('puts a run after its parent and after the earlier runs of its writer', () => {
    fc.assert(
      fc.property(textHistories, steps => {
        const { versions } = textWorld(steps)
        const { runs } = parentsOfRuns(versions.at(-1)!.value.state)
        runs.forEach((run, i) => {
          if (run.parent !== rootRun) expect(runs.indexOf(run.parent!)).toBeLessThan(i)
          const later = runs.slice(i).find(other => other.id === run.id && other.start < run.start)
          expect(later).toBeUndefined()
        })
      }),
      { numRuns: byDepth(40, 150, 150) },
    )
  })
})

describe('the parent of a run', () => {
  test('survives encoding, in any history', () => {
    let exceptions = 0
    fc.assert(
      fc.property(textHistories, steps => {
        for (const { value } of textWorld(steps).newest) {
          const { actual, implied } = parentsOfRuns(value.state)
          exceptions += actual.filter((hang, i) => hang !== implied[i]).length
          expect(parentsOfRuns(decode(Note, encode(Note, value)).state).actual).toEqual(actual)
        }
      }),
      { numRuns: byDepth(60, 300, 300) },
    )
    // Makes sure that the histories exercise exceptions.
    expect(exceptions).toBeGreaterThan(0)
  })

  test('needs no exceptions with a single writer', () => {
    fc.assert(
      fc.property(fc.array(textEdits, { maxLength: 40, size: 'max' }), ops => {
        let alice = replica(Note, 'alice')
        for (const op of ops) alice = change(Note, alice, edit => applyText(edit, op))[0]
        const { actual, implied } = parentsOfRuns(alice.state)
        expect(implied).toEqual(actual)
        const { state } = toJson(Note, alice) as { readonly state: readonly unknown[] }
        // Flags, writers, gaps, tokens, starts, exceptions.
        if (actual.length > 0) expect(state[5]).toEqual([])
      }),
      { numRuns: byDepth(60, 300, 300) },
    )
  })
})
