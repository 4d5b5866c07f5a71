// Meldkit under Jest's fake timers. Some projects of ../jest.mjs switch them on before these imports.

const { causal, eventual, pnCounter, register, strong, text } = require('meldkit')
const { bindTextarea } = require('meldkit/editor/textarea')
const { useField } = require('meldkit/react')
const { memoryStorage } = require('meldkit/storage/memory')
const { open } = require('meldkit/store')
const { testRooms } = require('meldkit/testing')
const { act, createElement } = require('react')
const { createRoot } = require('react-dom/client')
const stories = require('./stories.cjs')

globalThis.IS_REACT_ACT_ENVIRONMENT = true
const schema = { likes: eventual(pnCounter()), note: causal(text()), stock: strong(register(5)) }

beforeEach(() => jest.useFakeTimers())

for (const title of Object.keys(stories).filter(title => title.startsWith('a room'))) test(title, stories[title])

test('a store without peers opens, decides and closes while the time stands still', async () => {
  const store = await open(schema, { replica: 'ann', members: ['ann'], storage: memoryStorage() })
  store.likes.change(likes => likes.increment())
  expect(await store.stock.update(left => left - 1)).toMatchObject({ kind: 'ok' })
  await store.close()
})

test('fake timers may start after testRooms', async () => {
  jest.useRealTimers()
  const app = await testRooms(schema, {})
  jest.useFakeTimers()
  const ann = await app.client('jazz')
  await app.advance('2m')
  expect(await ann.stock.update(left => left - 1)).toMatchObject({ kind: 'ok' })
  await app[Symbol.asyncDispose ?? Symbol.for('Symbol.asyncDispose')]()
})

test('a component and a textarea show the changes of another client', async () => {
  const app = await testRooms(schema, {})
  const ann = await app.client('jazz')
  const bob = await app.client('jazz')
  const textarea = document.createElement('textarea')
  bindTextarea(bob.note, textarea)
  const element = document.createElement('div')
  const root = createRoot(element)
  const Likes = () => `${useField(bob.likes)} likes`
  act(() => root.render(createElement(Likes)))
  ann.likes.change(likes => likes.increment())
  ann.note.change(note => note.insert(0, 'thé'))
  await act(() => app.settle())
  expect([element.textContent, textarea.value]).toEqual(['1 likes', 'thé'])
  act(() => root.unmount())
  await app.close()
})
