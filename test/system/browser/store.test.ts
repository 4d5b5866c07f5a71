// Two tabs on one store. One holds the storage, and the other takes it over when the first closes.

import { addWinsSet, causal, eventual, pnCounter, text } from 'meldkit'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'
import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { expect, test } from 'vitest'
import { until } from '../../adapters/transport/support'
import { fresh, tab } from './support'

const schema = { cart: eventual(addWinsSet<string>()), visits: eventual(pnCounter()), notes: causal(text()) }

/** Opens the store with the same arguments in each tab. */
function openTab(name: string, context: Pick<typeof globalThis, 'navigator' | 'BroadcastChannel'> = globalThis) {
  const { navigator, BroadcastChannel } = context
  return open(schema, {
    replica: 'desk',
    store: name,
    storage: indexedDbStorage(name, { locks: navigator.locks }),
    peers: [broadcastChannel(name, { BroadcastChannel, firstMs: 5, mostMs: 50 })],
  })
}

test('both tabs sync, and the second takes over the storage when the first crashes', async () => {
  const name = fresh('two-tabs')
  const other = tab()
  const first = await openTab(name, other.window)
  expect(first.status().storage.kind).toBe('open')
  const second = await openTab(name)
  expect(second.status().storage.kind).toBe('waiting')

  const receipt = first.cart.change(cart => cart.add('milk'))
  second.notes.change(notes => notes.insert(0, 'from the second'))
  await until('the second tab has the milk', () => second.cart.value.has('milk'))
  await until('the first tab has the note', () => first.notes.value === 'from the second')
  await receipt.reached('saved', { deadline: '30s' })

  other.kill()
  await until('the second tab holds the storage', () => second.status().storage.kind === 'open')
  second.visits.change(visits => visits.increment())
  expect([...second.cart.value, second.notes.value, second.visits.value]).toEqual(['milk', 'from the second', 1])
  await second.close()

  const third = await openTab(name)
  expect([...third.cart.value, third.notes.value, third.visits.value]).toEqual(['milk', 'from the second', 1])
  await third.close()
  void first.close().catch(() => {})
})

test('a tab that closes hands the storage to the one that waits, and nothing is lost', async () => {
  const name = fresh('hand-over')
  const first = await openTab(name)
  const second = await openTab(name)
  for (let i = 0; i < 20; i++) {
    first.visits.change(visits => visits.increment())
    second.visits.change(visits => visits.increment())
  }
  await until('both have all', () => first.visits.value === 40 && second.visits.value === 40)
  first.cart.change(cart => cart.add('last'))
  await first.close()
  await until('the second tab holds the storage', () => second.status().storage.kind === 'open')
  expect([second.visits.value, [...second.cart.value]]).toEqual([40, ['last']])
  await second.close()
})
