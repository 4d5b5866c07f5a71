// Replays editing traces: a short generated one, and long real ones if ../shared/traces or MELDKIT_TRACES has them.
// After changing the generator, run this file with `MELDKIT_UPDATE_GOLDEN=1` to record its trace again.
// @module-tag deep

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'
import { change, decode, encode, merge, type Replica, replica, text, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { isDeep, slow } from '../../../support/depth'
import { emptySequence, type Sequence, withEdits } from '../naive-fugue'
import { naiveReplace, textOfUnits } from '../naive-text'
import { applyPatch, type Patch, patchesOf, readTrace, typing, writeTrace } from './typing'

const Text = text()
type Text = typeof Text

const root = fileURLToPath(new URL('../../../..', import.meta.url))
const folder = process.env.MELDKIT_TRACES ?? join(root, '../shared/traces')
const isHere = existsSync(folder)
if (!isHere) console.log(`No recorded traces in ${folder}: only the session in trace.json is replayed.`)

interface Transaction {
  readonly patches: readonly Patch[]
  /** In a trace with several writers: the author, and the parent transactions. */
  readonly agent?: number
  readonly parents?: readonly number[]
}

interface Trace {
  readonly endContent: string
  readonly txns: readonly Transaction[]
}

function read(name: string): Trace {
  return JSON.parse(gunzipSync(readFileSync(join(folder, `${name}.json.gz`))).toString('utf8')) as Trace
}

/** Returns the start of a trace in `npm test`, and all of it in deeper runs. */
function begun({ txns, endContent }: Trace): Trace {
  if (isDeep) return { txns, endContent }
  const first = txns.slice(0, 2000)
  return { txns: first, endContent: first.flatMap(({ patches }) => patches).reduce(applyPatch, '') }
}

function edited(from: Replica<Text>, patches: readonly Patch[]) {
  return change(Text, from, edit => {
    for (const [index, deleted, inserted] of patches) edit.replace(index, deleted, inserted)
  })
}

/** Types a session edit by edit, and sends each on to a reader; one in `bytesEvery` as bytes. */
function retype(transactions: readonly Transaction[], bytesEvery: number): readonly Replica<Text>[] {
  let [writer, reader] = ['writer', 'reader'].map(id => replica(Text, id)) as [Replica<Text>, Replica<Text>]
  for (const [i, { patches }] of transactions.entries()) {
    const [next, delta] = edited(writer, patches)
    writer = next
    reader = merge(Text, reader, i % bytesEvery === 0 ? decode(Text, encode(Text, delta)) : delta)
  }
  return [writer, reader]
}

const same = (a: Replica<Text>, b: Replica<Text>) => expect(Buffer.compare(encode(Text, a), encode(Text, b))).toBe(0)

describe('a session of typing with slips, jumps and pastes', () => {
  if (process.env.MELDKIT_UPDATE_GOLDEN) writeTrace(typing(1, 2000))
  const { keys, endContent } = readTrace()
  const patches = patchesOf(keys)

  test('matches the output of the seeded generator', () => {
    expect({ keys, endContent }).toEqual(typing(1, 2000))
    expect(patches.length).toBeGreaterThanOrEqual(2000)
    expect(patches.reduce(applyPatch, '')).toBe(endContent)
  })

  test('produces the expected text for the writer and a receiver', slow, () => {
    const ends = retype(
      patches.map(patch => ({ patches: [patch] })),
      3,
    )
    for (const end of ends) expect(view(Text, end)).toBe(endContent)
    same(ends[0]!, ends[1]!)
  })

  test('ends in the same text when all of it is one change, or arrives as one file', () => {
    const [writer] = edited(replica(Text, 'writer'), patches)
    expect(view(Text, writer)).toBe(endContent)
    expect(view(Text, decode(Text, encode(Text, writer)))).toBe(endContent)
  })

  test('is the same for naive Fugue', slow, () => {
    let naive: Sequence<string> = emptySequence
    for (const [i, [index, deleted, inserted]] of patches.slice(0, 500).entries())
      naive = withEdits(naive, naiveReplace(naive, index, deleted, inserted, { by: 'writer', counter: i * 100 }))
    expect(textOfUnits(naive)).toBe(patches.slice(0, 500).reduce(applyPatch, ''))
  })
})

describe.skipIf(!isHere)('real sessions of one writer', () => {
  test.each(['rustcode', 'seph-blog1', 'automerge-paper'])(
    '%s produces the expected text for the writer and a receiver',
    slow,
    name => {
      const { txns, endContent } = begun(read(`sequential/${name}`))
      const ends = retype(txns, 100)
      for (const end of ends) expect(view(Text, end)).toBe(endContent)
      same(ends[0]!, ends[1]!)
      expect(view(Text, decode(Text, encode(Text, ends[0]!)))).toBe(endContent)
    },
  )
})

// Each version is merged from those it builds on, which takes long.
if (isDeep)
  test.skipIf(!isHere)(
    'friendsforever ends in its text, when each writer merges the versions that it builds on',
    () => {
      const { txns, endContent } = read('concurrent/friendsforever')
      const writers = new Map<number, Replica<Text>>()
      const versions: Replica<Text>[] = []
      for (const { agent = 0, parents = [], patches } of txns) {
        const own = writers.get(agent) ?? replica(Text, `writer ${agent}`)
        const base = parents.reduce((sum, parent) => merge(Text, sum, versions[parent]!), own)
        const [next] = edited(base, patches)
        writers.set(agent, next)
        versions.push(next)
      }
      const [first, ...rest] = [...writers.values()]
      const ends = [
        rest.reduce((sum, one) => merge(Text, sum, one), first!),
        rest.reduceRight((sum, one) => merge(Text, one, sum), first!),
      ]
      for (const end of ends) expect(view(Text, end)).toBe(endContent)
      same(ends[0]!, ends[1]!)
    },
  )
