import { useField, useReadOnly, useStatus, useTextarea } from 'meldkit/react'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { useEffect, useState } from 'react'
import { createRoot } from 'react-dom/client'
import { names, rules, schema } from './schema'

const room = new URLSearchParams(location.search).get('room') ?? 'kitchen'
const session = JSON.parse(localStorage.session ?? 'null')
const store = await open(schema, {
  ...(session && { replica: session.name, credentials: session.token }),
  rules,
  storage: indexedDbStorage(`${room}/${session?.name ?? 'guest'}`),
  peers: [webSocket(`${location.origin.replace('http', 'ws')}/rooms/${room}`)],
  onRejected: ({ reason }) => alert(reason),
})

function switchTo(next: unknown) {
  localStorage.session = JSON.stringify(next)
  location.reload()
}

async function signIn(form: FormData) {
  localStorage.device ??= Math.random().toString(36).slice(2)
  const body = JSON.stringify({ ...Object.fromEntries(form), device: localStorage.device })
  const response = await fetch('/sign-in', { method: 'POST', headers: { 'content-type': 'application/json' }, body })
  if (response.ok) switchTo(await response.json())
  else alert('Wrong name or password')
}

function App() {
  const { user, refused, peers } = useStatus(store)
  const [list, here, stock] = [useField(store.list), useField(store.here), useField(store.stock)]
  const isGuest = useReadOnly(store, 'list') || !session
  const [message, setMessage] = useState('')
  useEffect(() => void (user && store.here.change(here => here.set(String(user)))), [user])

  function add(form: FormData) {
    try {
      store.list.change(list => list.add(String(form.get('item'))))
    } catch (error) {
      setMessage((error as Error).message)
    }
  }

  async function buy() {
    const sold = await store.stock.update(left => left - 1)
    setMessage(sold.kind === 'ok' ? 'It is yours' : sold.reason)
  }

  return (
    <>
      <nav>
        {names.map(name => (
          <a key={name} href={`?room=${name}`} style={{ marginRight: 12 }}>
            {name}
          </a>
        ))}
      </nav>
      <h1>Notes: {room}</h1>
      <p>{Object.values(refused)[0] ?? (peers.server?.isConnected ? 'Online' : 'Offline')}</p>
      <p>Here: {[...new Set(here.values())].join(', ')}</p>
      <form action={session ? () => switchTo(null) : signIn}>
        {!session && <input name="user" placeholder="Name" required />}
        {!session && <input name="password" type="password" placeholder="Password" />}
        <button type="submit">{session ? 'Sign out' : 'Sign in'}</button>
      </form>
      <textarea aria-label="Note" rows={6} ref={useTextarea(store.note, { readOnly: !session })} />
      <fieldset disabled={isGuest}>
        {[...list].sort().map(item => (
          <div key={item}>
            {item} <input type="button" value="Done" onClick={() => store.list.change(list => list.remove(item))} />
          </div>
        ))}
        <form action={add}>
          <input name="item" placeholder="Add to the list" required />
        </form>
        <p>Stock: {stock.kind === 'current' ? stock.value : 'checking…'}</p>
        <input type="button" value="Buy one" disabled={!stock.value} onClick={buy} />
      </fieldset>
      <output>{message}</output>
    </>
  )
}

createRoot(document.querySelector('main') as HTMLElement).render(<App />)
