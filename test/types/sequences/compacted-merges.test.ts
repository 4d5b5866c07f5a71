// A disk merges its records with their neighbours: differences, whole versions and single changes, in any grouping.
// After a compaction an absent element counts as dropped, but one that only waits for its parent is not absent.
// @module-tag slow

import fc from 'fast-check'
import {
  type AnyCrdt,
  change,
  compact,
  type Delta,
  diff,
  type Edit,
  list,
  merge,
  replica,
  type Text,
  text,
  versionOf,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { deltaOf } from '../../../src/replica/replica'
import { byDepth } from '../../support/depth'

const pairs = (most: number) => fc.array(fc.tuple(fc.nat(20), fc.nat(20)), { minLength: 2, maxLength: most })

const prepend = (letter: string) => (edit: unknown) => (edit as Edit<Text>).insert(0, letter)

test.each([
  ['text', text() as AnyCrdt],
  ['list', list<string>() as AnyCrdt],
])('overlapping parts of the history of a compacted %s add up to its last version', (_, type) => {
  const law = fc.property(pairs(12), pairs(4), (edits, ranges) => {
    let last = replica(type, 'ann')
    const versions = [last]
    for (const [i, [what, at]] of edits.entries()) {
      // biome-ignore lint/suspicious/noExplicitAny: the mutators of both types
      const recipe = (edit: any) =>
        what < 6 && edit.length > 0
          ? edit.delete(at % edit.length, 1)
          : edit.insert(at % (edit.length + 1), i.toString(36))
      last = (what > 16 ? compact(type, last, versionOf(last.seen)) : change(type, last, recipe))[0]
      versions.push(last)
    }
    const version = (at: number) => versions[at % versions.length] as Delta<AnyCrdt>
    const parts = ranges.map(([to, from]) =>
      from > 15 ? deltaOf(version(to)) : diff(type, version(to), version(from)),
    )
    const group = parts.reduce((all, part) => merge(type, all, part))
    const [end] = change(type, last, prepend('!'))
    const [other] = change(type, replica(type, 'bob'), prepend('?'))
    // Each side has something new, so neither is taken as it is.
    const shown = (part: Delta<AnyCrdt>) => [...(view(type, merge(type, merge(type, part, other), end)) as string)]
    expect(shown(group)).toEqual(shown(deltaOf(end)))
  })
  fc.assert(law, { numRuns: byDepth(300, 1000, 100_000) })
})
