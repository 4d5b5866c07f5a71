import { useField, usePendingCalls, useRoom, useStatus, useTextarea } from 'meldkit/react'
import { roomClient } from 'meldkit/rooms/client'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { callsOf } from 'meldkit/store'
import { Suspense, useEffect, useState } from 'react'
import { createRoot } from 'react-dom/client'
import type { actions } from './actions'
import { listSchema, price, rules, schema, seatIds } from './schema'

const { user, token = '' } = JSON.parse(localStorage.session ?? '{}')
const paths = { lists: { schema: listSchema }, events: { schema, rules } }
const url = `ws${location.origin.slice(4)}`
const client = roomClient({ url, user, credentials: token, storage: indexedDbStorage, paths })
addEventListener('storage', ({ key }) => key === 'session' && location.reload()) // another tab has signed in or out

async function signIn(form: FormData) {
  const [body, headers] = [JSON.stringify(Object.fromEntries(form)), { 'content-type': 'application/json' }]
  const response = await fetch('/sign-in', { method: 'POST', headers, body }).catch(() => undefined)
  if (!response?.ok) return alert(response ? 'Wrong name or password' : 'You are offline')
  localStorage.session = await response.text()
  location.reload()
}

async function signOut() {
  const { kind } = await client.signOut() // fails while changes are unsent
  if (kind !== 'ok' && confirm('Discard unsent changes?')) await client.signOut({ discard: true })
  if (!client.status().isSignedOut) return
  localStorage.removeItem('session')
  location.reload()
}

function Holds({ held }: { held: { id: string; until: number }[] }) {
  const [now, setNow] = useState(Date.now)
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000)
    return () => clearInterval(timer)
  }, [])
  const left = (until: number) => new Date(Math.max(0, until - now)).toISOString().slice(15, 19)
  return <p>{held.map(({ id, until }) => `Seat ${id} is held for ${left(until)}\n`)}</p>
}

function EventPage({ room }: { room: string }) {
  const store = useRoom(client.events, room)
  const calls = callsOf<typeof actions>(store)
  const { refused, server } = useStatus(store)
  const [seats, orders, here] = [useField(store.seats), [...useField(store.orders)], useField(store.here)]
  const [pending, [problem, setProblem]] = [usePendingCalls(calls), useState<string>()]
  useEffect(() => void (user && store.here.change(here => here.set(user))), [store])
  const show = (outcome: { kind: string; reason?: string }) => setProblem(outcome.reason)
  const held = [...(seats.value ?? [])].flatMap(([id, { by, until }]) => (by === user && until ? { id, until } : []))
  const [ids, bought] = [held.map(({ id }) => id).sort(), orders.flatMap(([, order]) => order.seats)]

  function seatButton(id: string) {
    const [seat, hold] = [seats.value?.get(id), held.find(hold => hold.id === id)]
    const state = !seat ? 'free' : seat.until ? 'held' : 'sold'
    const extra = pending.some(({ args }) => args === id) ? 'pending' : hold || bought.includes(id) ? 'mine' : ''
    const click = () => (hold ? calls.release(hold) : calls.hold(id)).then(show)
    return <button key={id} type="button" title={`${id} ${state}`} className={`${state} ${extra}`} onClick={click} />
  }

  const free = seats.value && seatIds.length - seats.value.size
  return (
    <>
      <section>
        <h2>Stage</h2>
        <fieldset aria-label="Seats" disabled={!user} className={seats.value && !seats.reason ? '' : 'stale'}>
          {seatIds.map(seatButton)}
        </fieldset>
        <p>
          <i className="free" /> {free} free <i className="held" /> held <i className="sold" /> sold{' '}
          <i className="held mine" /> in your basket <i className="mine" /> yours
        </p>
      </section>
      <aside>
        <h2>Basket · {Object.values(refused)[0] ?? (server.isConnected ? 'Online' : 'Offline')}</h2>
        {held.length > 0 ? <Holds held={held} /> : <p>{user ? 'Pick a seat to hold it.' : 'Sign in to pick seats.'}</p>}
        <button type="button" disabled={!ids.length || !!pending.length} onClick={() => calls.order(ids).then(show)}>
          Order for ${ids.length * price}
        </button>
        <output>{problem}</output>
        <p>{orders.map(([id, { seats, total }]) => `Order ${id}: ${seats.join(', ')} for $${total}\n`)}</p>
        <h2>Shared note</h2>
        <textarea aria-label="Note" rows={6} ref={useTextarea(store.note, { readOnly: !user })} />
        <p>Here: {[...new Set(here.values())].sort().join(', ')}</p>
      </aside>
    </>
  )
}

function App({ room }: { room: string }) {
  const events = useField(useRoom(client.lists, 'all').events)
  const byDate = [...events].sort(([, a], [, b]) => +a.date - +b.date)
  return (
    <>
      <header>
        <h1>{events.get(room)?.title ?? 'Choose an event'}</h1>
        {byDate.map(([id, { title, date }]) => (
          <a key={id} href={`#${id}`}>{`${title}, ${date.toLocaleDateString()}`}</a>
        ))}
        <p>{useStatus(client).unsent.map(({ room }) => `Unsent changes in ${room}. `)}</p>
        <form action={user ? signOut : signIn}>
          {!user && <input name="user" placeholder="Name" required />}
          {!user && <input name="password" type="password" placeholder="Password" />}
          <button type="submit">{user ? 'Sign out' : 'Sign in'}</button>
        </form>
      </header>
      <Suspense>{events.has(room) && <EventPage key={room} room={room} />}</Suspense>
    </>
  )
}

const Root = () => (useStatus(client).isSignedOut ? 'Signed out' : <App room={location.hash.slice(1)} />)
const root = createRoot(document.querySelector('main') as HTMLElement)
addEventListener('hashchange', () => root.render(<Root />))
root.render(<Root />)
