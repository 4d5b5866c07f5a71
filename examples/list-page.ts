// The code of the list page in docs/views.md.

import { changedRows, eventual, lwwMap, query } from 'meldkit'
import { open } from 'meldkit/store'

// #region issues
type Issue = { priority: number; due?: Date; tags: readonly string[] }
const tracker = await open({ issues: eventual(lwwMap<Issue>()) })
tracker.issues.change(all => {
  all.set('a', { priority: 1, due: new Date('2030-05-02'), tags: ['bug', 'ui'] })
  all.set('b', { priority: 4, tags: ['bug'] })
  all.set('c', { priority: 4, due: new Date('2030-06-01'), tags: [] })
})

const issues = query(tracker.issues)
const byUrgency = issues.sortBy(issue => [issue.priority, issue.due], { descending: [true, false], missing: 'last' })
Array.from(byUrgency(tracker.issues.value), ([key]) => key) // => ['c', 'b', 'a']
// #endregion

// #region pages
const firstPage = byUrgency.limit(2)
const dueInMay = issues.sortBy(issue => issue.due).range(new Date('2030-05-01'), new Date('2030-06-01'))
firstPage(tracker.issues.value).length // => 2
dueInMay(tracker.issues.value).length // => 1

// A result has the same methods, for arguments that change.
byUrgency(tracker.issues.value).limit(2, 2).at(0)?.[0] // => 'a'
byUrgency(tracker.issues.value).range([4], [4], { inclusive: true }).length // => 2
// #endregion

const meanByTag = issues.groupByEach(
  issue => issue.tags,
  group => group.average(issue => issue.priority),
)
meanByTag(tracker.issues.value) // => { bug: 2.5, ui: 1 }

// #region changes
const before = firstPage(tracker.issues.value)
tracker.issues.change(all => all.delete('c'))
const changes = changedRows(before, firstPage(tracker.issues.value))
changes.map(row => `${row.kind} ${row.key}`) // => ['added a', 'removed c']
// #endregion

await tracker.close()
