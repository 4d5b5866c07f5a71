/** The issue tracker in Meldkit: a text, a table with a write rule, and the edits of both. */
import { eventual, lwwRegister, orMap, struct, text } from 'meldkit'
import { setRow } from 'meldkit/rows'
import { type Handles, type Receipt, rulesOf } from 'meldkit/store'
import { keyOf, rowOf } from './rows'

const Row = struct({
  title: lwwRegister(''),
  status: lwwRegister(''),
  owner: lwwRegister(''),
  project: lwwRegister(''),
  priority: lwwRegister(0),
  cents: lwwRegister(0),
  updated: lwwRegister(0),
  done: lwwRegister(false),
})

export const schema = { notes: eventual(text()), rows: eventual(orMap(Row, { onConflict: 'keep' })) }
type Tracker = Handles<typeof schema>

/** The server runs this rule for each edited row. All edits of the benchmarks pass. */
export const rules = rulesOf(schema, { rows: { write: ({ after }) => after?.cents !== -1 || 'No' } })

/** Adds `count` rows in one change. */
export const addRows = ({ rows }: Tracker, first: number, count: number): Receipt =>
  rows.change(rows => {
    for (let i = first; i < first + count; i++) setRow(rows, keyOf(i), rowOf(i))
  })

export const typeLetter = ({ notes }: Tracker): Receipt => notes.change(notes => notes.insert(notes.length, 'x'))

export const editRow = ({ rows }: Tracker, key: string, cents: number): Receipt =>
  rows.change(rows => rows.at(key).cents.set(cents))

export const centsOf = ({ rows }: Tracker, key: string): number | undefined => rows.value.get(key)?.cents

/** Resolves when the change has reached this level, and rejects if it does not. */
export async function reached(receipt: Receipt, level: 'saved' | 'majority'): Promise<void> {
  const outcome = await receipt.reached(level, { deadline: '2m' })
  if (outcome.kind !== 'ok') throw new Error(`A change has not reached "${level}": ${JSON.stringify(outcome)}.`)
}
