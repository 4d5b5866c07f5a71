// The page of test/system/processes/sleeping-tabs.test.ts. Its hash chooses between `open` and `roomClient`.

import { roomClient } from 'meldkit/rooms/client'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'
import { broadcastChannel } from 'meldkit/transport/broadcast-channel'
import { webSocket } from 'meldkit/transport/websocket'
import { edit, notesIn, schema } from '../../../store/notes'

const { hash, host } = (globalThis as unknown as { readonly location: Record<'hash' | 'host', string> }).location
const url = `ws://${host}`
const client =
  hash === '#roomClient' && roomClient({ url, user: 'ann', storage: indexedDbStorage, paths: { notes: { schema } } })
const store = client
  ? await client.notes.open('a')
  : await open(schema, { storage: indexedDbStorage('a'), peers: [broadcastChannel('a'), webSocket(`${url}/notes/a`)] })

async function add(note: string): Promise<string> {
  const outcomes = await Promise.all(edit(store, note).map(receipt => receipt.reached('saved', { deadline: '60s' })))
  return [...new Set(outcomes.map(({ kind }) => kind))].join()
}

Object.assign(globalThis, { client, add, edit: (note: string) => void edit(store, note), notes: () => notesIn(store) })
