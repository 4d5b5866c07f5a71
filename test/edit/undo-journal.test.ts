// For all types: a journal returns the states that it was given, although it leaves out most writers.

import fc from 'fast-check'
import { type AnyCrdt, change, merge, openStruct, pnCounter, replica } from 'meldkit'
import { expect, test } from 'vitest'
import { hashOfState } from '../../src/codec/hash-writer'
import { emptyJournal, readRecord, writeRecord } from '../../src/edit/undo-journal'
import type { FieldEdit } from '../../src/edit/undo-state'
import { deltaOf } from '../../src/replica/replica'
import { noneRestored } from '../../src/replica/restored'
import { fixtures } from '../support/arbitraries'
import type { Fixture } from '../support/arbitraries/model'
import { byDepth, slow } from '../support/depth'

function compare({ type, apply, edits }: Fixture<AnyCrdt, unknown>, seed: number): void {
  const Class: AnyCrdt = openStruct({ a: type, b: pnCounter() })
  const kinds = fc.noBias(fc.constantFrom('step', 'step', 'peer', 'peer', 'offline peer', 'other field', 'reload'))
  const records: Uint8Array[] = []
  const written: FieldEdit[] = []
  const read = () => {
    const journal = emptyJournal(Class, 0, false)
    for (const record of records) readRecord(journal, record, undefined)
    return journal
  }
  const versions = [replica(Class, 'all')]
  const snapshot = () => ({ ...deltaOf(versions.at(-1)!), state: versions.at(-1)!.state[0] })
  let journal = read()
  for (const [i, [kind, op]] of fc.sample(fc.tuple(kinds, edits), { seed, numRuns: 60 }).entries()) {
    if (kind === 'reload') journal = read()
    const before = snapshot()
    const author = replica(Class, `w${i}`, versions.at(kind === 'offline peer' ? i >> 1 : -1))
    const [, delta] = change(Class, author, edit => (kind === 'other field' ? edit.b.increment() : apply(edit.a, op)))
    versions.push(merge(Class, versions.at(-1)!, delta))
    if (kind !== 'step') continue
    written.push({ writer: author.id, before, after: snapshot() })
    const step = { isRedo: false, selection: undefined, edits: written.slice(-1) }
    records.push(writeRecord(journal, { removed: [], changed: [[i, step]], restored: noneRestored() }))
  }
  // A journal is rewritten from the snapshots that were read.
  const { steps } = read()
  const update = { removed: [], changed: [...steps], restored: noneRestored() }
  records.splice(0, Infinity, writeRecord(emptyJournal(Class, 0, false), update))
  const hashesOf = ({ before, after }: FieldEdit) => [before, after].map(({ state }) => hashOfState(type, state))
  for (const found of [steps, read().steps])
    expect(
      [...found.values()].map(step => hashesOf(step.edits[0]!)),
      `seed ${seed}`,
    ).toEqual(written.map(hashesOf))
}

test.each(fixtures)('$name: new writers and reloads change no state', slow, fixture => {
  for (let seed = 1; seed <= byDepth(2, 2, 30); seed++) compare(fixture as never, seed)
})
