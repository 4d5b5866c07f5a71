// The page of docs/room-client.md. The address names the room, as with a router.

// #region room
import { useField, useRoom, useStatus } from 'meldkit/react'
import { StrictMode, Suspense } from 'react'
import { createRoot } from 'react-dom/client'
import { client, like, signOut } from './client'

function EventPage({ name }: { name: string }) {
  const event = useRoom(client.events, name)
  return <b>{useField(event.likes)} likes</b>
}

function App({ name }: { name: string }) {
  const { unsent, isSignedOut } = useStatus(client)
  if (isSignedOut) return <p>Signed out</p>
  return (
    <Suspense fallback="Loading">
      <EventPage name={name} />
      <i>{unsent.length} rooms have unsent changes</i>
    </Suspense>
  )
}
// #endregion

const name = location.pathname.slice(1)
createRoot(document.body.appendChild(document.createElement('main'))).render(
  <StrictMode>
    <App name={name} />
    <button type="button" onClick={() => like(name)}>
      Like
    </button>
    <button type="button" onClick={signOut}>
      Sign out
    </button>
  </StrictMode>,
)
