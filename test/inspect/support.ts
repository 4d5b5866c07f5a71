// A server with two clients, and functions that read the inspector.

import { type InspectedStore, snapshotOf, subscribeLog } from 'meldkit/inspect'
import { type TestClientOptions, testRooms } from 'meldkit/testing'
import { onTestFinished } from 'vitest'
import { actions, rules, schema } from './shop'

export async function shop(options: TestClientOptions<typeof schema> = { onRejected() {} }) {
  const app = await testRooms(schema, {
    rules,
    actions,
    authorize: () => ({ write: true, strong: true, actions: true }),
  })
  onTestFinished(() => app.close())
  const ann = await app.client('shop', { replica: 'ann', ...options })
  const bob = await app.client('shop', { replica: 'bob' })
  return { app, ann, bob }
}

/** Returns a function that takes the new lines of the log, without those about connections. */
export function linesOf(store: InspectedStore): () => string[] {
  const lines: string[] = []
  subscribeLog(store, ({ kind, text }) => kind === 'connection' || lines.push(text))
  return () => lines.splice(0)
}

export const fieldOf = (store: InspectedStore, name: string) =>
  snapshotOf(store).fields.find(field => field.name === name)!
