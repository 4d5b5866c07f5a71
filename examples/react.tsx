// Components that use a store, rendered to HTML as on a server. In a browser they re-render after each change.

import { undoOf } from 'meldkit/edit'
import { Hydration, useOutcome, useSuspenseField, useUndo, useView } from 'meldkit/react'
import { Suspense } from 'react'
import { renderToStaticMarkup, renderToString } from 'react-dom/server'

// #region start

import { causal, eventual, lwwRegister, pnCounter, register, strong } from 'meldkit'
import { useField } from 'meldkit/react'
import { open } from 'meldkit/store'

const schema = { likes: eventual(pnCounter()), title: causal(lwwRegister('Tea')), stock: strong(register(10)) }
const shop = await open(schema)

function Likes() {
  const likes = useField(shop.likes)
  return (
    <button type="button" onClick={() => shop.likes.change(edit => edit.increment())}>
      {likes}
    </button>
  )
}
// #endregion

function Title() {
  // #region input
  const title = useField(shop.title)
  return <input value={title} onChange={event => shop.title.change(edit => edit.set(event.target.value))} />
  // #endregion
}

// #region suspense
function Heading() {
  return <h1>{useSuspenseField(shop.title)}</h1>
}

const heading = (
  <Suspense fallback="Loading">
    <Heading />
  </Suspense>
)
// #endregion

function UndoButton() {
  // #region undo
  const { canUndo, undo } = useUndo(undoOf(shop, ['title']))
  // #endregion
  return (
    <button type="button" disabled={!canUndo} onClick={undo}>
      Undo
    </button>
  )
}

function LiveStock() {
  // #region live
  const stock = useField(shop.stock)
  return <b>{stock.kind === 'current' ? stock.value : 'Checking'}</b>
  // #endregion
}

function Stock() {
  // #region outcome
  const stock = useOutcome(options => shop.stock.read(options), [])
  // #endregion
  return <b>{stock.kind}</b>
}

function App({ store }: { store: typeof shop }) {
  const { title, likes } = useView(store, ({ title, likes }) => ({ title, likes }))
  return <h1>{`${title}: ${likes}`}</h1>
}

const source = await open(schema)
source.likes.change(likes => likes.increment())

// #region hydration
// On the server: send both to the browser.
const html = renderToString(<App store={source} />)
const data = source.export()

// In the browser: pass `page` to hydrateRoot.
const server = await open(schema)
server.import(data)
const page = (
  <Hydration store={shop} server={server}>
    <App store={shop} />
  </Hydration>
)
// #endregion

html // => '<h1>Tea: 1</h1>'
renderToString(page) === html // => true
renderToString(<Likes />) // => '<button type="button">0</button>'
renderToString(<Title />) // => '<input value="Tea"/>'
renderToStaticMarkup(heading) // => '<h1>Tea</h1>'
renderToString(<UndoButton />) // => '<button type="button" disabled="">Undo</button>'
renderToString(<LiveStock />) // => '<b>Checking</b>'
renderToString(<Stock />) // => '<b>pending</b>'
for (const store of [source, shop, server]) await store.close()
