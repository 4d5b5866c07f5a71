// The methods of a store and its handles can be destructured, as in React. None uses `this`.

import { bounded, causal, eventual, lwwMap, pnCounter, presence, register, session, strong, text, weak } from 'meldkit'
import { open } from 'meldkit/store'
import { expect, test } from 'vitest'

const schema = {
  notes: eventual(text()),
  likes: causal(pnCounter()),
  rows: session(lwwMap<number>()),
  price: bounded(lwwMap<number>(), { staleness: '5s' }),
  carets: weak(presence<number>()),
  stock: strong(register(3)),
}

/** The same object, whose functions are called without it. */
function detached<T extends object>(of: T): T {
  return new Proxy({} as T, {
    get(_, name) {
      const value: unknown = Reflect.get(of, name)
      if (typeof value === 'function') return (...args: unknown[]) => Reflect.apply(value, undefined, args)
      return typeof value === 'object' && value !== null && name in schema ? detached(value) : value
    },
  })
}

test('all functions work without their object', async () => {
  const store = detached(await open(schema, { replica: 'a', members: ['a'] }))
  let notified = 0
  const notify = (): void => void notified++
  const local = [store.notes, store.likes].map(({ subscribe }) => subscribe(notify))
  const ends = [...local, store.price.subscribe(notify), store.carets.subscribe(notify)]
  store.notes.change(notes => notes.insert(0, 'hi'))
  store.likes.change(likes => likes.increment())
  store.rows.change(rows => rows.set('a', 1))
  store.price.change(rows => rows.set('a', 1))
  expect(await store.stock.update(left => left - 1)).toMatchObject({ kind: 'ok', value: 2 })
  expect(await store.stock.read()).toMatchObject({ kind: 'ok', value: 2 })
  expect(await store.synced()).toMatchObject({ kind: 'ok' })
  expect(store.status().storage.kind).toBe('memory')
  expect(store.export().length).toBeGreaterThan(0)
  expect(notified).toBe(3)
  for (const end of ends) end()
  await store.close()
})
