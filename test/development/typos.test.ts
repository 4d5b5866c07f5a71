// Misspelled names of fields and actions are reported with the nearest name, but never to a client.

import { causal, lwwMap, register, strong } from 'meldkit'
import { importYjs } from 'meldkit/import/yjs'
import { evolve, removed } from 'meldkit/schema'
import { action, actionsOf, callsOf, open, rulesOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Doc } from 'yjs'
import { z } from 'zod'
import { didYouMean } from '../../src/core/base/nearest-name'
import { network } from '../protocol/partial-sync/support'
import { slow } from '../support/depth'
import { naming } from '../support/naming'

const schema = { cards: causal(lwwMap()), stock: strong(register(0)) }
const makeActions = () =>
  actionsOf(schema)({
    release: action(z.undefined(), () => {}),
    plan: action(z.string(), ({ later }, name) => later({ action: name })),
    planElse: action(z.string(), ({ later }, name) => later({ action: 'release', orElse: { action: name } })),
  })
const hint = (name: string) => ` Did you mean "${name}"?`

test('the nearest name wins, and a distant one is not suggested', () => {
  const names = ['carts', 'cards', 'id']
  for (const given of ['card', 'crads', 'CARDS', 'cardss']) expect(didYouMean(given, names)).toBe(hint('cards'))
  for (const given of ['cards', 'orders', 'to', '', 1, undefined]) expect(didYouMean(given, names)).toBe('')
})

test.each<[object, string]>([
  [{ read: ['crads'] }, 'cards'],
  [{ write: ['card'] }, 'cards'],
  [{ strong: ['stok'] }, 'stock'],
  [{ actions: ['relase'] }, 'release'],
  [{ wirte: true }, 'write'],
])('only the server learns the nearest name for the permissions %j', slow, async (permissions, name) => {
  const onError = vi.fn()
  const options = { actions: makeActions(), authorize: () => permissions, onError }
  const clientErrors: string[] = []
  const client = { onError: (error: unknown) => clientErrors.push(String(error)) }
  const app = await testRooms(schema, options)
  onTestFinished(app.close)
  const ann = await open(schema, { ...client, peers: [app.transport('room')], clock: app.clock })
  await app.advance('1s')
  expect(String(onError.mock.calls[0])).toContain(hint(name))
  expect(JSON.stringify([ann.status(), clientErrors])).not.toContain('you mean')
  await ann.close()

  const stores = network(schema)
  const errors: unknown[] = []
  const server = await stores.open('server', { ...options, onError: error => errors.push(error) })
  const bob = await stores.open('bob', client)
  await vi.waitFor(() => expect(String(errors)).toContain(hint(name)), 10_000)
  expect(JSON.stringify([bob.status(), clientErrors])).not.toContain('you mean')
  expect(() => server.permit('bob', permissions)).toThrow(hint(name))
})

test.each(['plan', 'planElse'] as const)('the server logs an unknown follow-up once: %s', slow, async name => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const actions = makeActions()
  const app = await testRooms(schema, { actions, authorize: () => ({ actions: [name] }) })
  onTestFinished(app.close)
  for (const room of ['a', 'b']) {
    const call = callsOf<typeof actions>(await app.client(room))[name]
    expect(await call('release')).toMatchObject({ kind: 'ok' })
    expect(await call('relase')).toMatchObject({ kind: 'failed', reason: 'The server has no action "relase".' })
  }
  expect(warn.mock.calls).toEqual([[expect.stringMatching(naming('later', '"relase"', hint('release')))]])
  const call = callsOf<typeof actions>(await app.client('a'))[name]
  for (let i = 0; i < 110; i++) await call(`\u009b${i}`)
  expect(warn).toHaveBeenCalledTimes(100)
  expect(String(warn.mock.calls)).not.toContain('\u009b')
})

test('rules and feeds suggest a field', async () => {
  expect(() => rulesOf(schema, { crads: () => true } as never)).toThrow(hint('cards'))
  expect(() => rulesOf(schema, { cards: { parent: { map: 'card' } } } as never)).toThrow(hint('cards'))
  const feeds = { search: { fields: ['card'], position() {}, apply() {} } }
  await expect(testRooms(schema, { feeds } as never)).rejects.toThrow(hint('cards'))
})

test('a migration suggests a field', async () => {
  await expect(open(evolve(schema, { card: removed() } as never) as never)).rejects.toThrow(hint('cards'))
})

test('importYjs suggests a field', async () => {
  const doc = new Doc()
  doc.getMap('tasks').set('a', 1)
  const store = await network(schema).open('server')
  expect(() => importYjs(store, doc, { fields: { tasks: 'card' } })).toThrow(hint('cards'))
})

test('onDemand suggests a field', async () => {
  await expect(open(schema, { onDemand: ['crads'] })).rejects.toThrow(hint('cards'))
})
