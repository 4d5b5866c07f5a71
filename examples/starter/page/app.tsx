import { inspect } from 'meldkit/inspect'
import { useField, useRoom, useStatus } from 'meldkit/react'
import { memo, Suspense, useEffect } from 'react'
import { manager } from '../schema'
import { client, user } from './client'
import { Installation } from './installation'
import { Note } from './note'
import { Orders } from './orders'
import { Seats } from './seats'
import { SignIn, SignOut } from './session'
import { Staff } from './staff'
import { Sync } from './sync'

const EventPage = memo(function EventPage({ room }: { room: string }) {
  const event = useRoom(client.events, room)
  useEffect(() => (import.meta.env.DEV ? inspect(event, { name: room, open: false }).close : undefined), [event, room])
  return (
    <>
      <Sync event={event} />
      <Seats event={event} />
      <aside>
        {user && <Orders event={event} />}
        {user === manager && <Staff event={event} />}
        <Note event={event} />
      </aside>
    </>
  )
})

function App({ room }: { room: string }) {
  const events = useField(useRoom(client.lists, 'all').events)
  const { unsent } = useStatus(client)
  const byDate = [...events].sort(([, a], [, b]) => +a.date - +b.date)
  return (
    <>
      <header>
        <h1>{events.get(room)?.title ?? 'Choose an event'}</h1>
        {byDate.map(([id, { title, date }]) => (
          <a key={id} href={`#${id}`}>{`${title}, ${date.toLocaleDateString()}`}</a>
        ))}
        <Installation />
        <small>{unsent.map(({ room }) => `Unsent changes in ${room}. `)}</small>
        {user ? <SignOut /> : <SignIn />}
      </header>
      <Suspense>{events.has(room) && <EventPage key={room} room={room} />}</Suspense>
    </>
  )
}

export const Root = () => (useStatus(client).isSignedOut ? 'Signed out' : <App room={location.hash.slice(1)} />)
