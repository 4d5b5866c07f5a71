// The code of docs/time-travel.md.

// #region store
import { causal, text } from 'meldkit'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'

const store = await open({ note: causal(text()) })
const note = editing(store.note)
note.reconcile('green tea')
const bytes = note.version.save()
note.reconcile('coffee')

const earlier = await note.loadVersion(bytes)
note.reconcile(earlier.value)
note.value // => 'green tea'
// #endregion
await store.close()

import type { InvariantError } from 'meldkit'

const codeOf = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    return (error as InvariantError).code
  }
  return 'nothing was thrown'
}

// #region at
import { at, change, replica, versionOf, view } from 'meldkit'

const Note = text()
const [first] = change(Note, replica(Note, 'alice'), edit => edit.insert(0, 'green tea'))
const monday = versionOf(first.seen)
const [second] = change(Note, first, edit => edit.replace(0, 5, 'black'))
view(Note, at(Note, second, monday)) // => 'green tea'
// #endregion

// Every version is a value.
const [third] = change(Note, second, edit => edit.insert(9, ' with milk'))
view(Note, third) // => 'black tea with milk'
view(Note, first) // => 'green tea'

// A version vector names a moment.
monday // => { ids: ['alice'], values: [9] }
view(Note, at(Note, third, monday)) // => 'green tea'

// History survives encoding.
import { decode, encode, merge } from 'meldkit'

const loaded = decode(Note, encode(Note, third))
view(Note, at(Note, loaded, monday)) // => 'green tea'

// Any vector works.
import { versionVector } from 'meldkit/clocks'

const shownAt = (counter: number): string => view(Note, at(Note, third, versionVector({ alice: counter })))
shownAt(9) // => 'green tea'
shownAt(10) // => ' tea'
shownAt(12) // => 'bl tea'
shownAt(15) // => 'black tea'

// Comparing two versions.
import { textDelta } from 'meldkit'

const past = at(Note, third, monday)
textDelta(Note, past, third) // => [{ insert: 'black' }, { delete: 5 }, { retain: 4 }, { insert: ' with milk' }]

// Leaving out a writer.
const [bobs] = change(Note, merge(Note, replica(Note, 'bob'), third), edit => edit.insert(0, 'strong '))
const all = merge(Note, third, bobs)
const withoutBob = versionVector({ alice: 25 })
view(Note, all) // => 'strong black tea with milk'
view(Note, at(Note, all, withoutBob)) // => 'black tea with milk'

// A branch merges back.
import { branch } from 'meldkit'

const [draft] = change(Note, branch(Note, first, 'alice-draft'), edit => edit.insert(6, 'iced '))
view(Note, draft) // => 'green iced tea'
view(Note, merge(Note, third, draft)) // => 'black iced tea with milk'

// Exact deltas.
import { changesSince, diff } from 'meldkit'

const server = replica(Note, 'server', loaded)
const changes = changesSince(Note, server, first.seen)
changes.kind // => 'delta'
const reader = merge(Note, replica(Note, 'reader'), first)
view(Note, merge(Note, reader, changes.delta)) // => 'black tea with milk'
encode(Note, changes.delta).length < encode(Note, third).length // => true
encode(Note, diff(Note, third, at(Note, third, monday))).length === encode(Note, changes.delta).length // => true

// Encoding without history.
const snapshot = encode(Note, third, { history: false })
snapshot.length < encode(Note, third).length // => true
const bare = decode(Note, snapshot)
view(Note, bare) // => 'black tea with milk'
codeOf(() => at(Note, bare, monday)) // => 'history'
changesSince(Note, replica(Note, 'server', bare), first.seen).kind // => 'state'
// Later changes have history again.
const now = versionOf(bare.seen)
const [later] = change(Note, replica(Note, 'erin', bare), edit => edit.delete(0, 6))
view(Note, later) // => 'tea with milk'
view(Note, at(Note, later, now)) // => 'black tea with milk'

// Compaction drops history.
import { compact, toJson } from 'meldkit'

const [short] = change(Note, third, edit => edit.delete(9, 10))
const [compacted, delta] = compact(Note, short, versionOf(short.seen))
view(Note, compacted) // => 'black tea'
codeOf(() => at(Note, compacted, monday)) // => 'history'
const columns = toJson(Note, short).state as unknown[]
columns.slice(0, 7) // => [6, ['alice'], [0, 2, 0], [37, 33, 26, 77], [0, 2, 2], [], 0]
columns.slice(7) // => ['black tea', 'green with milk', [['alice', [], [0, 0, 12, 27, 17, 30]]]]
const json = toJson(Note, compacted)
json.state // => [3, [['alice', 26]], ['alice'], [0, 2, 0], [37, 33, 26, 77], [0, 2, 2], [], 1, 'black tea']
toJson(Note, delta).state // => [1, [['alice', 26]]]

// Errors.
import { pnCounter } from 'meldkit'

const Likes = pnCounter()
codeOf(() => at(Note, first, versionOf(third.seen))) // => 'argument'
codeOf(() => at(Likes, replica(Likes, 'alice'), versionVector({}))) // => 'history'
