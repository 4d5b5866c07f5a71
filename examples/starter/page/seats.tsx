import { useField, usePendingCalls } from 'meldkit/react'
import { callsOf } from 'meldkit/store'
import { useEffect, useState } from 'react'
import type { actions } from '../actions'
import { price, seatIds } from '../schema'
import { type EventProps, user } from './client'

function Holds({ held }: { held: { id: string; until: number }[] }) {
  const [now, setNow] = useState(Date.now)
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000)
    return () => clearInterval(timer)
  }, [])
  const left = (until: number) => new Date(Math.max(0, until - now)).toISOString().slice(15, 19)
  return <p>{held.map(({ id, until }) => `Seat ${id} is held for ${left(until)}\n`)}</p>
}

/** The seat map and the basket. Holding and ordering need the server, so that no seat is sold twice. */
export function Seats({ event }: EventProps) {
  const calls = callsOf<typeof actions>(event)
  const pending = usePendingCalls(calls)
  const seats = useField(event.seats.rows({})) // rows of a strong map stay readable after an offline reload
  const myOrders = useField(event.orders.rows({ where: { by: user ?? '' } })).value
  const [problem, setProblem] = useState<string>()

  const show = (outcome: { kind: string; reason?: string }) => setProblem(outcome.reason)
  const held = [...seats.value].flatMap(([id, { by, until }]) => (by === user && until ? { id, until } : []))
  const ids = held.map(({ id }) => id).sort()
  const mine = new Set([...ids, ...[...myOrders.values()].flatMap(order => order.seats)])
  const free = seats.isComplete && seatIds.length - seats.value.size

  function seatButton(id: string) {
    const seat = seats.value.get(id)
    const hold = held.find(hold => hold.id === id)
    const state = !seat ? 'free' : seat.until ? 'held' : 'sold'
    const extra = pending.some(({ args }) => args === id) ? 'pending' : mine.has(id) ? 'mine' : ''
    const click = () => (hold ? calls.release(hold) : calls.hold(id)).then(show)
    return <button key={id} type="button" title={`${id} ${state}`} className={`${state} ${extra}`} onClick={click} />
  }

  return (
    <section>
      <div className="line">
        {user ? 'Pick a seat to hold it.' : 'Sign in to pick seats.'}
        <output>{problem}</output>
        <button type="button" disabled={!ids.length || !!pending.length} onClick={() => calls.order(ids).then(show)}>
          Order for ${ids.length * price}
        </button>
      </div>
      <h2 className="stage">Stage</h2>
      <fieldset aria-label="Seats" disabled={!user} className={seats.isComplete && !seats.reason ? '' : 'stale'}>
        {seatIds.map(seatButton)}
      </fieldset>
      <p>
        <i className="free" /> {free} free <i className="held" /> held <i className="sold" /> sold{' '}
        <i className="held mine" /> in your basket <i className="mine" /> yours
      </p>
      {held.length > 0 && <Holds held={held} />}
    </section>
  )
}
