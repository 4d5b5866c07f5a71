import { useField } from 'meldkit/react'
import { useState } from 'react'
import { type EventProps, user } from './client'

const pageSize = 10

/** The newest orders that the user may read. The server sorts and counts them, and sends only this window. */
export function Orders({ event }: EventProps) {
  const [limit, setLimit] = useState(pageSize)
  const { value, keys, total } = useField(event.orders.rows({ sortBy: 'number', descending: true, limit }))
  const arrived = useField(event.arrived)
  const isStaff = useField(event.staff).has(user ?? '')

  function orderLine(id: string) {
    const order = value.get(id)!
    const hasArrived = arrived.get(id) === true
    const toggle = () => event.arrived.change(arrived => arrived.set(id, !hasArrived))
    return (
      <label key={id} className="line">
        <input
          type="checkbox"
          title={`Check in order ${id}`}
          checked={hasArrived}
          disabled={!isStaff}
          onChange={toggle}
        />
        #{id} {order.by}: {order.seats.join(', ')} <span>${order.total}</span>
      </label>
    )
  }

  return (
    <section aria-label="Orders">
      <h2>{isStaff ? 'Orders and check-in' : 'Your orders'}</h2>
      <div>{keys.map(orderLine)}</div>
      <p className="line">
        {total === undefined ? 'Waiting for the server' : `${keys.length} of ${total} orders`}
        {limit < (total ?? keys.length + 1) && (
          <button type="button" onClick={() => setLimit(limit + pageSize)}>
            Load more
          </button>
        )}
      </p>
    </section>
  )
}
