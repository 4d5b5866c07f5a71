import { expect, test } from 'vitest'
import { eventual, lwwMap, text } from '../../src'
import { open } from '../../src/store'

const schema = { notes: eventual(text()), rows: eventual(lwwMap<number>()) }

test('a store and its handles are frozen objects with the same properties in every store', async () => {
  const [a, b] = [await open(schema), await open(schema)]
  expect(Object.keys(a)).toEqual([
    ...['value', 'subscribe', 'transaction', 'update', 'receipt', 'status', 'subscribeStatus', 'synced', 'members'],
    ...['export', 'import', 'offer', 'backup', 'permit', 'close', 'notes', 'rows'],
  ])
  expect(Object.getOwnPropertyNames(a.rows)).toEqual(['value', 'change', 'subscribe', 'why', 'rows'])
  expect([a, a.rows].map(Object.isFrozen)).toEqual([true, true])
  expect(a.rows).toBe(a.rows)
  expect(a.rows.subscribe).toBe(a.rows.subscribe)
  // Methods need no `this`, and also work through a proxy or a prototype chain.
  const { change } = a.rows
  change(rows => rows.set('one', 1))
  expect([new Proxy(a, {}), Object.create(a) as typeof a].map(({ rows }) => rows.value.get('one'))).toEqual([1, 1])
  expect(new Proxy(a.rows, {}).value.size).toBe(1)
  expect(b.rows.value.size).toBe(0)
  await Promise.all([a.close(), b.close()])
})
