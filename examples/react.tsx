// Components that show data of a store, rendered as a server does it; in a browser they follow each change.

// #region store
import { addWinsSet, causal, eventual, lwwRegister, register, strong, text } from 'meldkit'
import { open, type Store } from 'meldkit/store'

const schema = {
  cart: eventual(addWinsSet<string>()),
  title: causal(lwwRegister('Shopping')),
  note: causal(text()),
  stock: strong(register(10)),
}
type Shop = Store<typeof schema>

// #endregion

// #region components
import { Hydration, useDatum, useOutcome, useStatus, useView } from 'meldkit/react'
import { useReducer } from 'react'

function Cart({ shop }: { shop: Shop }) {
  const cart = useDatum(shop.cart)
  return (
    <ul>
      {[...cart].map(item => (
        <li key={item}>
          {item}
          <button type="button" onClick={() => shop.cart.change(edit => edit.remove(item))}>
            Remove
          </button>
        </li>
      ))}
    </ul>
  )
}

function Heading({ shop }: { shop: Shop }) {
  const { title, size } = useView(shop, ({ title, cart }) => ({ title, size: cart.size }))
  const { storage } = useStatus(shop)
  return <h1 className={storage.kind}>{`${title}: ${size}`}</h1>
}
// #endregion

// #region fields
function Fields({ shop }: { shop: Shop }) {
  const title = useDatum(shop.title)
  const note = useDatum(shop.note)
  return (
    <>
      <input value={title} onChange={({ target }) => shop.title.change(edit => edit.set(target.value))} />
      <textarea value={note} onChange={({ target }) => shop.note.change(edit => edit.set(target.value))} />
    </>
  )
}

// #endregion

// #region undo
import { undoOf } from 'meldkit/edit'
import { useUndo } from 'meldkit/react'

function UndoButton({ shop }: { shop: Shop }) {
  const { canUndo, undo } = useUndo(undoOf(shop, ['note', 'cart']))
  return (
    <button type="button" disabled={!canUndo} onClick={undo}>
      Undo
    </button>
  )
}
// #endregion

// #region live
function LiveStock({ shop }: { shop: Shop }) {
  const stock = useDatum(shop.stock)
  return <b>{stock.kind === 'current' ? `${stock.value} left` : 'Checking'}</b>
}
// #endregion

// #region outcome
function Stock({ shop }: { shop: Shop }) {
  const [asked, askAgain] = useReducer((times: number) => times + 1, 0)
  const stock = useOutcome(options => shop.stock.read({ deadline: '5s', ...options }), [shop, asked])
  const text = { pending: 'One moment', failed: 'Out of reach', unknown: 'Out of reach' }
  return (
    <button type="button" onClick={askAgain}>
      {stock.kind === 'ok' ? `${stock.value} left` : text[stock.kind]}
    </button>
  )
}

// #endregion

// #region server
import { renderToString } from 'react-dom/server'

const App = ({ shop }: { shop: Shop }) => [<Heading key="h" shop={shop} />, <Cart key="c" shop={shop} />]

const served = await open(schema, { replica: 'server-1' })
served.cart.change(cart => cart.add('milk'))
const html = renderToString(<App shop={served} />)
html.startsWith('<h1 class="memory">Shopping: 1</h1><ul><li>milk') // => true
const data = served.export()
// #endregion

// #region browser
const shop = await open(schema, { replica: 'browser-1' }) // with its storage and peers
const server = await open(schema, { replica: 'server-1' }) // holds what the page was made from, for a moment
server.import(data)
const page = (
  <Hydration store={shop} server={server}>
    <App shop={shop} />
  </Hydration>
)
// hydrateRoot(document.getElementById('root'), page)
// #endregion

if (renderToString(page) !== html) throw new Error('The browser begins with another page than the server has sent.')
if (renderToString(<LiveStock shop={shop} />) !== '<b>Checking</b>') throw new Error('A server knows no stock.')
if (renderToString(<Stock shop={shop} />) !== '<button type="button">One moment</button>')
  throw new Error('Not asked yet.')
if (renderToString(<Fields shop={shop} />) !== '<input value="Shopping"/><textarea></textarea>')
  throw new Error('The fields show something else.')
if (!renderToString(<UndoButton shop={shop} />).includes('disabled')) throw new Error('There is nothing to undo.')
for (const store of [served, shop, server]) await store.close()
