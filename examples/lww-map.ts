// The code of docs/types/maps.md#lwwmap.

import { eventual, lwwMap } from 'meldkit'
import { open } from 'meldkit/store'

// #region use
const store = await open({ settings: eventual(lwwMap<string>()) })
store.settings.change(settings => settings.set('theme', 'dark'))
store.settings.value.get('theme') // => 'dark'
// #endregion
await store.close()

// The rest checks the page's statements about conflicts, limits and state.

import type { InvariantError } from 'meldkit'

const codeOf = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    return (error as InvariantError).code
  }
  return 'nothing was thrown'
}

import { change, merge, replica, toJson, view } from 'meldkit'

const Settings = lwwMap<string>()
const [start] = change(Settings, replica(Settings, 'alice'), edit => edit.set('theme', 'dark'), { now: 1000 })
const [alice] = change(Settings, start, edit => edit.set('theme', 'light'), { now: 2000 })
const [bob] = change(Settings, merge(Settings, replica(Settings, 'bob'), start), edit => edit.delete('theme'), {
  now: 3000,
})
const both = merge(Settings, alice, bob)
view(Settings, both).has('theme') // => false

toJson(Settings, both).state // => [["theme", [["2@alice", 2048000, "light"], ["1@bob", 3072000]]]]

const [later] = change(Settings, both, edit => edit.set('theme', 'blue'), { now: 5 })
view(Settings, later).get('theme') // => 'blue'
toJson(Settings, later).state // => [["theme", [["3@alice", 3072001, "blue"]]]]

// #region bytes
const album = await open({ photos: eventual(lwwMap<Uint8Array>()) })
album.photos.change(photos => photos.set('tea', Uint8Array.of(255, 216, 255)))
JSON.stringify(album.photos.value) // => '{"tea":{"$bytes":"_9j_"}}'
// #endregion
await album.close()

const plan = await open({ events: eventual(lwwMap<{ title: string; at: Date }>()) })
plan.events.change(events => events.set('e1', { title: 'Tea', at: new Date('2030-05-06T16:00Z') }))
plan.events.value.get('e1')?.at.getUTCHours() // => 16
await plan.close()

const Photos = lwwMap<Uint8Array>()
const photo = Uint8Array.of(255, 216, 255)
const [saved] = change(Photos, replica(Photos, 'alice'), photos => photos.set('tea', photo))
view(Photos, saved).get('tea') // => new Uint8Array([255, 216, 255])
JSON.stringify(view(Photos, saved)) // => '{"tea":{"$bytes":"_9j_"}}'

import { why } from 'meldkit'

why(Settings, both).losers // => [{ dot: '2@alice', value: 'light', stamp: 2048000, key: 'theme' }]

import { compact, versionOf } from 'meldkit'

const [deleted] = change(Settings, start, edit => edit.delete('theme'))
toJson(Settings, deleted).state // => [["theme", [["2@alice", 1024001]]]]
// When every replica is known to have seen the delete:
const [compacted] = compact(Settings, deleted, versionOf(deleted.seen))
toJson(Settings, compacted).state // => []

change(Settings, start, edit => edit.delete('font'))[0] === start // => true
codeOf(() => change(Settings, start, edit => edit.set('font', Number.NaN as unknown as string))) // => 'value'
JSON.stringify(view(Settings, start)) // => '{"theme":"dark"}'
