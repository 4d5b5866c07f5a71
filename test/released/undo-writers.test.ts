// A saved undo history lists only the writers that its steps need, in a form that release 0.3 reads and continues.

import { change, encode, merge, openStruct, replica } from 'meldkit'
import { beforeAll, expect, test } from 'vitest'
import { bytesIn } from '../protocol/storage/support/bloat'
import { slow } from '../support/depth'
import { current, lastRelease, type Release } from '../support/last-release'
import type { Disk } from '../support/world/disk'
import { inWorld, type World } from '../support/world/world'

let old: Release
beforeAll(async () => {
  old = await lastRelease()
}, 60_000)

const schemaOf = ({ eventual, lwwRegister, text }: Release) => ({
  notes: eventual(text()),
  title: eventual(lwwRegister('')),
})
const Class = openStruct({ notes: current.text(), title: current.lwwRegister('') })

/** Adds a record in which each of 1,000 writers has set the title. */
function age({ records }: Disk, number: number): void {
  let all = replica(Class, 'all')
  for (let i = 0; i < 1000; i++)
    all = merge(Class, all, change(Class, replica(Class, `w${number}-${i}`), ({ title }) => title.set('title'))[1])
  ;(records as Map<string, Uint8Array>).set(`eventual/${number}`, encode(Class, all))
}

async function visit(w: World, release: Release, options: Parameters<World['open']>[1]) {
  const store = await w.open(schemaOf(release), { release, ...options })
  const history = release.undoOf(store, ['notes'], { groupMs: 0 })
  await w.pass(100)
  return { store, history }
}

test.each(['this release', 'release 0.3'])('the steps of many visits stay small, and %s undoes them', slow, name =>
  inWorld({}, async w => {
    const disk = w.disk()
    for (const [at, letter] of [...'abc'].entries()) {
      age(disk, 1000 * (at + 1))
      const { store } = await visit(w, current, { disk })
      store.notes.change(notes => notes.insert(at, letter))
      await w.pass(100)
      w.crash(store)
      expect(bytesIn(new Map([...disk.records].filter(([key]) => key.startsWith('undo/'))))).toBeLessThan(1000)
    }
    const release = name === 'this release' ? current : old
    const last = await visit(w, release, { disk })
    last.store.notes.change(notes => notes.insert(3, 'd'))
    await w.pass(100)
    w.crash(last.store)
    const { store, history } = await visit(w, release, { disk })
    expect([1, 2, 3, 4].map(() => history.undo() && String(store.notes.value))).toEqual(['abc', 'ab', 'a', ''])
  }),
)
