// `why` on a client: deleted, hidden and unloaded rows.

import { type AnyCrdt, causal, type Edit, type LwwMap, lwwMap, lwwRegister, mvMap, orMap, struct } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { open, rulesOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { describe, expect, onTestFinished, test } from 'vitest'
import { slow } from '../../support/depth'

type Put = (rows: Edit<AnyCrdt>, key: string, owner: string) => void

const Row = struct({ owner: lwwRegister(''), tags: lwwMap() })
const setValue: Put = (rows, key, owner) => rows.set(key, { owner })
const setField: Put = (rows, key, owner) => rows.at(key).owner.set(owner)
const unknown = { absent: 'unknown', winners: [], losers: [] }
const notLoaded = { ...unknown, absent: 'not-loaded' }
const deletedByAnn = { absent: 'deleted', winners: [{ dot: expect.stringContaining('@ann') }] }
const nothing = () => {}

describe.each<[string, AnyCrdt, Put, boolean]>([
  ['lwwMap', lwwMap(), setValue, true],
  ['mvMap', mvMap(), setValue, false],
  ['orMap', orMap(Row), setField, false],
  ['orMap that deletes', orMap(Row, { onConflict: 'delete' }), setField, true],
  ['orMap that keeps', orMap(Row, { onConflict: 'keep' }), setField, true],
])('why on a client with a %s', (_, type, put, isStored) => {
  const schema = { cards: causal(type as LwwMap<{ owner: string }>) }
  const deleted = isStored ? deletedByAnn : unknown

  async function room(isPrivate: boolean, onDemand: string[] = []) {
    const rules = rulesOf<typeof schema, string>(schema, {
      cards: {
        ...(isPrivate && { read: ({ user, row }) => [row].flat().some(({ owner }) => owner === user) }),
        write: ({ key }) => !key.startsWith('locked'),
      },
    })
    const app = await testRooms(schema, { rules, authorize: () => ({ write: true, user: 'ann' }) })
    onTestFinished(app.close)
    const server = await app.server.open('room')
    server.cards.change(rows => {
      for (const key of ['a', 'b', 'c', 'locked']) put(rows, key, 'ann')
      for (const key of ['hidden', 'erased']) put(rows, key, 'bob')
    })
    const ann = await app.client('room', { replica: 'ann', onDemand, onRejected: nothing })
    await app.settle()
    return { app, server, ann }
  }

  test('follows pending, accepted and rejected changes, also across reloads', slow, async () => {
    let { app, server, ann } = await room(false)
    await app.offline(ann)
    for (const key of ['a', 'locked']) ann.cards.change(rows => rows.delete(key))
    ann.cards.change(rows => put(rows, 'locked too', 'ann'))
    expect(ann.cards.why(['locked'])).toMatchObject(deleted)
    ann = await app.reload(ann)
    expect(ann.cards.why(['locked'])).toMatchObject(deleted)
    expect(ann.cards.why(['never'])).toEqual(unknown)
    await app.online(ann)
    await app.settle()
    for (const { cards } of [ann, server]) {
      expect(cards.why(['a'])).toMatchObject(deleted)
      expect(cards.why(['locked'])).not.toHaveProperty('absent')
      expect(cards.why(['locked too'])).toEqual(unknown)
    }
  })

  test.each(['whole', 'filter', 'window'])('gives one answer for hidden and unknown rows: %s', slow, async mode => {
    let { app, server, ann } = await room(true, mode === 'whole' ? [] : ['cards'])
    undoOf(ann, ['cards'])
    ann.cards.rows(mode === 'window' ? { limit: 3 } : {}).subscribe(nothing)
    await app.settle()
    expect(ann.cards.value.has('c')).toBe(true)
    await app.offline(ann)
    server.cards.change(rows => put(rows, 'c', 'bob'))
    server.cards.change(rows => rows.delete('c'))
    await app.online(ann)
    await app.settle()
    for (const key of ['a', 'b']) server.cards.change(rows => put(rows, key, 'bob'))
    for (const key of ['b', 'erased']) server.cards.change(rows => rows.delete(key))
    await app.settle()
    for (let round = 0; round < 2; round++) {
      for (const key of ['never', 'hidden', 'erased', 'a', 'b', 'c'])
        expect(ann.cards.why([key]), key).toEqual(mode === 'window' ? notLoaded : unknown)
      await app.offline(ann)
      ann = await app.reload(ann)
    }
  })

  test('keeps no trace of rejected changes to hidden rows', slow, async () => {
    const { app, server, ann } = await room(true)
    undoOf(ann, ['cards'])
    await app.offline(ann)
    ann.cards.change(rows => rows.delete('a'))
    ann.cards.change(rows => put(rows, 'hidden', 'ann'))
    server.cards.change(rows => put(rows, 'a', 'bob'))
    await app.online(ann)
    await app.settle()
    for (const key of ['a', 'hidden']) expect(ann.cards.why([key]), key).toEqual(unknown)
  })

  test('reports not-loaded only while no loaded filter covers the key', slow, async () => {
    const { app, server, ann } = await room(false, ['cards'])
    const unsubscribe = ann.cards.rows({ keys: ['a', 'b', 'never'] }).subscribe(nothing)
    const answers = () => ['a', 'c', 'never'].map(key => ann.cards.why([key]).absent)
    expect(answers()).toEqual(['not-loaded', 'not-loaded', 'not-loaded'])
    await app.settle()
    expect(answers()).toEqual([undefined, 'not-loaded', 'unknown'])
    server.cards.change(rows => rows.delete('b'))
    await app.settle()
    expect(ann.cards.why(['b']).absent).toBe(isStored && put === setField ? 'deleted' : 'unknown')
    unsubscribe()
    await app.advance('40s')
    expect(answers()).toEqual(['not-loaded', 'not-loaded', 'not-loaded'])
  })

  if (put === setField)
    test('knows the inner keys of the rows in a window', slow, async () => {
      const { app, ann } = await room(false, ['cards'])
      ann.cards.rows({ limit: 1 }).subscribe(nothing)
      await app.settle()
      expect(['a', 'b'].map(key => ann.cards.why([key, 'tags', 'x']))).toEqual([unknown, notLoaded])
    })

  test('reports not-loaded before the first sync', async () => {
    const { app } = await room(false)
    await app.offline()
    const store = await open(schema, { peers: [app.transport('room')], clock: app.clock })
    expect(store.cards.why(['a'])).toEqual(notLoaded)
    await store.close()
  })
})
