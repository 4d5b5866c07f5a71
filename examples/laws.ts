// The code of docs/laws.md: testing a custom data type against the laws. Needs fast-check.

// #region subject
import * as fc from 'fast-check'
import { assertLaws, type Write } from 'meldkit/laws'
import { dotFunFacets, dotFunType, liveEntries, overwrite } from 'meldkit/types'

interface LongestEdit {
  write(word: string): void
}

const longest = (words: readonly string[]) =>
  words.reduce((best, word) => (word.length > best.length ? word : best), '')

const words = dotFunType<string, string, LongestEdit>({
  tag: 'longestWord',
  view: state => longest(liveEntries(state).map(entry => entry.value as string)),
  edit: scope => ({ write: word => overwrite(scope, word, 0) }),
  stamped: false,
  writeValue: (writer, word) => writer.value(word),
  readValue: reader => reader.value() as string,
})
const Longest = { ...words, facets: dotFunFacets(words, { assign: (edit, next) => edit.write(next as string) }) }

const subject = {
  name: 'longest word',
  type: Longest,
  edits: fc.constantFrom('a', 'bb', 'ccc'),
  apply: (edit: LongestEdit, word: string) => edit.write(word),
  show: (word: string) => `write ${word}`,
  // The longest word that no later write has replaced.
  oracle: (writes: readonly Write<string>[]) =>
    longest(writes.filter(write => !writes.some(other => other.saw.has(write.number))).map(({ op }) => op)),
}
assertLaws(subject, { histories: 100 })

// #endregion

import assert from 'node:assert/strict'
import { assertReplicas, checkLaws, exhaustive, issueText, twoVersions } from 'meldkit/laws'
import { dotEntry } from 'meldkit/types'

const { executions } = exhaustive(subject, ['a', 'bb'])
assert.ok(executions > 100)

// The same type with a bug: a write does not remove the words that it replaces.
const forgetful = {
  ...Longest,
  edit: (scope: Parameters<typeof Longest.edit>[0]): LongestEdit => ({
    write: word => scope.emit([dotEntry(scope.writer, scope.take(), 0, word)]),
  }),
}
const report = checkLaws({ ...subject, type: forgetful })
const issue = report.issues.find(({ law }) => law === 'oracle')
assert.ok(issue)
console.log(issueText(report, issue))

assertReplicas(subject, { runs: 50 })

// Longer runs with partitions, crashes and late messages find the same bug.
assert.throws(() => assertReplicas({ ...subject, type: forgetful }), /shows "bb", expected "a"/)

assertLaws(subject, { laws: [twoVersions], histories: 10 })
