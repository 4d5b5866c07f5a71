import { useField, usePendingCalls, useStatus, useTextarea } from 'meldkit/react'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { callsOf, open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { useEffect, useState } from 'react'
import { createRoot } from 'react-dom/client'
import type { actions } from './actions'
import { price, rules, schema, seatIds, shows } from './schema'

const room = new URLSearchParams(location.search).get('room') ?? 'jazz'
const session = JSON.parse(localStorage.session ?? 'null')
const store = await open(schema, {
  ...(session && { replica: session.name, credentials: session.token }),
  rules,
  storage: indexedDbStorage(`${room}/${session?.name ?? 'guest'}`),
  peers: [webSocket(`${location.origin.replace('http', 'ws')}/rooms/${room}`)],
})
const calls = callsOf<typeof actions>(store)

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

function Countdown({ until }: { until: number }) {
  const [now, setNow] = useState(Date.now)
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000)
    return () => clearInterval(timer)
  }, [])
  return new Date(Math.max(0, until - now)).toISOString().slice(15, 19)
}

function App() {
  const { user, refused, peers } = useStatus(store)
  const [seats, orders, here] = [useField(store.seats), useField(store.orders), useField(store.here)]
  const pending = usePendingCalls(calls)
  const [problem, setProblem] = useState<string>()
  useEffect(() => void (user && store.here.change(here => here.set(String(user)))), [user])
  const show = (outcome: { kind: string; reason?: string }) => setProblem(outcome.reason)
  const held = [...(seats.value ?? [])].flatMap(([id, { by, until }]) => (by === user && until ? { id, until } : []))
  const ids = held.map(({ id }) => id).sort()

  function seatButton(id: string) {
    const [seat, hold] = [seats.value?.get(id), held.find(hold => hold.id === id)]
    const state = !seat ? 'free' : seat.until ? 'held' : 'sold'
    const extra = pending.some(({ args }) => args === id) ? 'pending' : seat && seat.by === user ? 'mine' : ''
    const click = () => (hold ? calls.release(hold) : calls.hold(id)).then(show)
    return <button key={id} type="button" title={`${id} ${state}`} className={`${state} ${extra}`} onClick={click} />
  }

  return (
    <>
      <header>
        <h1>{room} night</h1>
        {shows.map(name => (
          <a key={name} href={`?room=${name}`}>
            {name}
          </a>
        ))}
        <p>{Object.values(refused)[0] ?? (peers.server?.isConnected ? 'Online' : 'Offline')}</p>
        <form action={session ? () => switchTo(null) : signIn}>
          {!session && <input name="user" placeholder="Name" required />}
          {!session && <input name="password" type="password" placeholder="Password" />}
          <button type="submit">{session ? 'Sign out' : 'Sign in'}</button>
        </form>
      </header>
      <section>
        <h2>Stage</h2>
        <fieldset aria-label="Seats" disabled={!session} className={seats.value && !seats.reason ? '' : 'stale'}>
          {seatIds.map(seatButton)}
        </fieldset>
        <p>
          <i className="free" /> {seats.value && seatIds.length - seats.value.size} free <i className="held" /> held{' '}
          <i className="sold" /> sold <i className="held mine" /> in your basket <i className="mine" /> yours
        </p>
      </section>
      <aside>
        <h2>Basket</h2>
        {held.length === 0 && <p>{session ? 'Pick a seat to hold it for two minutes.' : 'Sign in to pick seats.'}</p>}
        {held.map(({ id, until }) => (
          <p key={id}>
            Seat {id} is held for <Countdown until={until} />
          </p>
        ))}
        <button type="button" disabled={!ids.length || !!pending.length} onClick={() => calls.order(ids).then(show)}>
          Order for ${ids.length * price}
        </button>
        <output>{problem}</output>
        {[...orders].map(
          ([id, { by, seats, total }]) =>
            by === user && <p key={id}>{`Order ${id}: ${seats.join(', ')} for $${total}`}</p>,
        )}
        <h2>Shared note</h2>
        <textarea aria-label="Note" rows={6} ref={useTextarea(store.note, { readOnly: !session })} />
        <p>Here: {[...new Set(here.values())].sort().join(', ')}</p>
      </aside>
    </>
  )
}

createRoot(document.querySelector('main') as HTMLElement).render(<App />)
