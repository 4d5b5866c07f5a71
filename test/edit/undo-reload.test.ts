// For all types: a store that reloads undoes as one that keeps its history in memory.
// @module-tag long

import fc from 'fast-check'
import { type AnyCrdt, causal, eventual } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { memoryStorage } from 'meldkit/storage/memory'
import { expect, test } from 'vitest'
import { plainOf } from '../../src/codec/plain'
import { fixtures } from '../support/arbitraries'
import type { Fixture } from '../support/arbitraries/model'
import { byDepth, slow } from '../support/depth'
import { fakePage, inWorld, type World } from './undo-support'

type AnyFixture = Fixture<AnyCrdt, unknown>
const seeds = Array.from({ length: byDepth(1, 1, 30) }, (_, i) => i + 1)

/** A user with a storage, and a peer. Their writer ids depend on the time alone. */
async function userOf(world: World, { type, apply }: AnyFixture, persist: boolean) {
  const schema = { a: eventual(type), b: causal(type) }
  const [storage, page] = [memoryStorage(), fakePage()]
  const open = () => world.open({ replica: 'me', random: () => 1, storage, page }, schema)
  const peer = await world.open({ replica: 'peer', random: () => 1 }, schema)
  let store = await open()
  const history = () => undoOf(store, ['a', 'b'], { persist, groupMs: Infinity, groupsMax: 6 })
  history()
  const edit = (field: 'a' | 'b', op: unknown) => void store[field].change(edit => apply(edit, op))
  return {
    store: () => store,
    history,
    edit,
    step(field: 'a' | 'b', op: unknown) {
      history().endStep()
      edit(field, op)
    },
    peer: (field: 'a' | 'b', op: unknown) => void peer[field].change(edit => apply(edit, op)),
    sync() {
      store.import(peer.export())
      peer.import(store.export())
    },
    undo: () => history().undo().kind,
    redo: () => history().redo().kind,
    async reload() {
      storage.crash()
      store = await open()
      history()
    },
    /** Takes a new writer as a reload does, and keeps the history. */
    restart() {
      page.send('hide')
      page.send('show')
      history().endStep()
    },
  }
}

async function compare(world: World, fixture: AnyFixture, seed: number, persist = true): Promise<void> {
  const [reloading, staying] = [await userOf(world, fixture, persist), await userOf(world, fixture, false)]
  const kinds = fc.constantFrom('step', 'step', 'edit', 'peer', 'sync', 'undo', 'undo', 'redo', 'save', 'reload')
  const actions = fc.sample(fc.tuple(fc.noBias(kinds), fc.constantFrom('a', 'a', 'b'), fixture.edits), {
    seed,
    numRuns: 50,
  })
  for (const [i, [kind, field, op]] of actions.entries()) {
    if (kind === 'save' || kind === 'reload') await world.pass(100)
    else expect(reloading[kind](field, op)).toBe(staying[kind](field, op))
    if (kind === 'reload') {
      staying.restart()
      await reloading.reload()
      await world.pass(1)
    }
    const [got, wanted] = [reloading, staying].map(user => [user.history().value, user.store().export().join()])
    expect(got, `seed ${seed}, action ${i}: ${kind}`).toEqual(wanted)
  }
}

test.each(fixtures)(
  '$name: random reloads change no byte',
  slow,
  inWorld(async (world, fixture: AnyFixture) => {
    for (const seed of seeds) await compare(world, fixture, seed * 100 + fixtures.indexOf(fixture))
  }),
)

test(
  'the comparison fails for a history that is not stored',
  inWorld(world => expect(compare(world, fixtures[0]!, 1, false)).rejects.toThrow('reload')),
)

// The slots of presence and the rights of a bounded counter belong to one writer.
test.each(fixtures.filter(({ name }) => !/presen|bounded/i.test(name)))(
  '$name: new writers undo and redo as the first one would',
  slow,
  inWorld(async (world, fixture: AnyFixture) => {
    for (const seed of seeds) {
      const users = [await userOf(world, fixture, true), await userOf(world, fixture, false)] as const
      for (const op of fc.sample(fixture.edits, { seed, numRuns: 6 })) for (const user of users) user.step('a', op)
      for (const [i, letter] of [...'uuruuuuurrrruu'].entries()) {
        if (i % 3 === 0) await world.pass(100).then(users[0].reload)
        const [got, wanted] = users.map(user => [
          letter === 'u' ? user.undo() : user.redo(),
          plainOf(user.store().a.value),
        ])
        expect(got, `seed ${seed}, action ${i}`).toEqual(wanted)
      }
    }
  }),
)
