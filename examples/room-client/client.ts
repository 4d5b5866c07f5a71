// The client of docs/room-client.md. test/system/processes/room-client.test.ts runs it in Chromium.

import { schema } from './schema'

const user = 'ann'

// #region client
import { roomClient } from 'meldkit/rooms/client'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'

export const client = roomClient({
  url: `ws://${location.host}`,
  user, // omit it for a guest
  storage: indexedDbStorage,
  paths: { events: { schema } },
  async credentials({ replica }) {
    const response = await fetch('/token', { method: 'POST', body: replica })
    if (!response.ok) throw new Error('No token')
    return response.text()
  },
})
// #endregion

export async function like(name: string): Promise<void> {
  const event = await client.events.open(name)
  event.likes.change(likes => likes.increment())
  await event.close()
}

// #region sign-out
export async function signOut() {
  const outcome = await client.signOut()
  if (outcome.kind === 'ok' || client.status().isSignedOut) return
  if (confirm('Some changes may not be saved. Sign out anyway?')) await client.signOut({ discard: true })
}
// #endregion
