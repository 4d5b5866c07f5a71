// Meldkit in Jest's jsdom with real timers. The global `entries` comes from ../jest.mjs.

const { causal, text } = require('meldkit')
const { open } = require('meldkit/store')

test('the environment has no polyfills, and Node is another realm', () => {
  expect(['TextEncoder', 'TextDecoder', 'setImmediate', 'MessageChannel'].filter(name => globalThis[name])).toEqual([])
  expect(crypto.subtle).toBeUndefined()
  expect(Buffer.of(1)).not.toBeInstanceOf(Uint8Array)
})

test.each(entries)('%s can be required', name => expect(Object.keys(require(name))).not.toEqual([]))

test('the code runs in strict mode, like its source', () => {
  const functions = Object.values(require('meldkit')).filter(value => typeof value === 'function')
  expect(functions.filter(value => Object.hasOwn(value, 'caller'))).toEqual([])
})

for (const [title, story] of Object.entries(require('./stories.cjs'))) test(title, story)

test('a Yjs update in a Buffer is imported', async () => {
  const { Doc, encodeStateAsUpdate } = require('yjs')
  const doc = new Doc()
  doc.getText('note').insert(0, 'thé')
  const store = await open({ note: causal(text()) })
  require('meldkit/import/yjs').importYjs(store, Buffer.from(encodeStateAsUpdate(doc)))
  expect(store.note.value).toBe('thé')
  await store.close()
})
