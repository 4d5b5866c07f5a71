import { roomClient } from 'meldkit/rooms/client'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import type { Store } from 'meldkit/store'
import { listSchema, rules, schema } from '../schema'

export type EventProps = { event: Store<typeof schema> }

const session: { user?: string; token?: string } = JSON.parse(localStorage.session ?? '{}')
export const { user } = session
addEventListener('storage', ({ key }) => key === 'session' && location.reload()) // another tab has signed in or out

export const client = roomClient({
  url: location.origin.replace('http', 'ws'),
  user,
  credentials: session.token ?? '',
  storage: indexedDbStorage,
  paths: {
    lists: { schema: listSchema },
    // A device loads only the orders that it shows, and keeps them for a week.
    events: { schema, rules, onDemand: ['orders'], keepRows: '7d' },
  },
  onRejected: ({ reason }) => alert(`A change was undone: ${reason}`),
})
