// Players stand on a ring and move in rounds, so a busy machine skips no move. With the rule, each sees ten players.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { presence, weak } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { open, rulesOf } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { WebSocket } from 'ws'

const schema = { players: weak(presence<{ x: number; y: number }>(), { gather: '50ms', expire: '10m' }) }
const count = 200
const rounds = 50

const rules = rulesOf(schema, {
  players: { read: ({ own, other }) => own !== undefined && (other.x - own.x + count + 5) % count <= 10 },
})

/** Runs in a process of its own, and answers each message with its processor time. */
export async function servePlayers(hasRule: boolean): Promise<void> {
  const server = await rooms(schema, { port: 0, host: '127.0.0.1', ...(hasRule && { rules }) })
  process.on('message', () => process.send?.((process.cpuUsage().user + process.cpuUsage().system) / 1000))
  process.on('disconnect', () => void server.close())
  process.send?.(server.address()?.port)
}

async function measure(variant: 'rule' | 'none') {
  const child = fork(process.argv[1] as string, ['serve', variant])
  const [port] = await once(child, 'message')
  const serverMs = async (): Promise<number> => child.send('time') && (await once(child, 'message'))[0]
  let bytes = 0
  class Counted extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols)
      this.on('message', (data: ArrayBuffer) => {
        bytes += data.byteLength
      })
    }
  }
  const join = () => open(schema, { peers: [webSocket(`ws://127.0.0.1:${port}/arena`, { WebSocket: Counted })] })
  const stores = await Promise.all(Array.from({ length: count }, join))
  const visible = variant === 'rule' ? 11 : count

  async function play(first: number): Promise<void> {
    for (let y = first; y < first + rounds; y++) {
      for (const [x, { players }] of stores.entries()) players.change(me => me.set({ x, y }))
      for (const { players } of stores)
        while ([...players.value.values()].filter(each => each.y === y).length !== visible) await sleep(5)
    }
  }

  await play(0)
  const startMs = await serverMs()
  bytes = 0
  await play(rounds)
  const result = {
    'bytes per player and round': Math.round(bytes / count / rounds),
    'server ms per round': Math.round(((await serverMs()) - startMs) / rounds),
  }
  await Promise.all(stores.map(store => store.close()))
  child.disconnect()
  return result
}

export async function measurePlayers(): Promise<void> {
  console.log(`${count} players over WebSockets:`)
  console.table({ 'without a rule': await measure('none'), 'each sees 10': await measure('rule') })
}
