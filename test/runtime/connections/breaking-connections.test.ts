// Thirty clients of two servers write while connections break and servers restart from their disks.
// @module-tag slow

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { addWinsSet, causal, eventual, pnCounter, text } from 'meldkit'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { open, type Store } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { afterAll, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { pause, until } from '../../store/support'

const folder = mkdtempSync(join(tmpdir(), 'meldkit-breaking-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const schema = { likes: eventual(pnCounter()), notes: eventual(text()), tags: causal(addWinsSet<string>()) }
type Page = Store<typeof schema>

const sockets = new Set<WebSocket>()
class Socket extends WebSocket {
  constructor(url: string, protocols: string[]) {
    super(url, protocols)
    sockets.add(this)
    this.on('close', () => sockets.delete(this))
  }
}
const to = (port: number) => webSocket(`ws://127.0.0.1:${port}`, { WebSocket: Socket, firstMs: 5, mostMs: 50 })

const shown = ({ likes, notes, tags }: Page) => JSON.stringify([likes.value, notes.value, [...tags.value].sort()])

test('all stores converge, and each change applies once', async () => {
  const ports = new Map<string, number>()
  const servers = new Map<string, Page>()
  const start = async (name: string, others: readonly string[] = []) => {
    const listener = webSocketServer({ port: ports.get(name) ?? 0, host: '127.0.0.1' })
    const peers = [listener, ...others.map(other => to(ports.get(other) as number))]
    const storage = classicLevelStorage(join(folder, name))
    servers.set(name, await open(schema, { replica: name, members: ['one', 'two'], peers, storage }))
    ports.set(name, listener.address()?.port as number)
  }
  await start('one')
  await start('two', ['one'])
  const clients = await Promise.all(
    Array.from({ length: 30 }, (_, i) =>
      open(schema, {
        replica: `c${i}`,
        members: ['one', 'two'],
        peers: [to(ports.get(i % 2 ? 'one' : 'two') as number)],
      }),
    ),
  )
  for (let round = 0; round < 4; round++) {
    for (const [i, client] of clients.entries()) {
      client.likes.change(likes => likes.increment())
      client.notes.change(notes => notes.insert((i * 7) % (notes.length + 1), 'x'))
      if (i % 5 === round % 5) client.tags.change(tags => tags.add(`${round} ${i}`))
      if (i % 10 === 0) await pause(2)
    }
    for (const [i, socket] of [...sockets].entries()) if (i % 4 === round % 4) socket.terminate()
    if (round % 2 === 0) continue
    const [name, others] = round === 3 ? (['one', []] as const) : (['two', ['one']] as const)
    await servers.get(name)?.close()
    await start(name, others)
  }
  const all = [...servers.values(), ...clients]
  await until(() => all.every(each => each.likes.value === 120 && each.tags.value.size === 24), 'every change')
  await until(() => new Set(all.map(shown)).size === 1, 'one state')
  expect(clients[0]?.notes.value).toBe('x'.repeat(120))
  await Promise.all(all.map(store => store.close()))
}, 60_000)
