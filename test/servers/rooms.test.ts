// Three processes share a room through a real engine. The one that has the room is killed, or frozen, while clients write and buy.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { startNats } from '../../scripts/servers/nats'
import { startPostgres } from '../../scripts/servers/postgres'
import { haveServers } from '../../scripts/servers/programs'
import { startRedis } from '../../scripts/servers/redis'
import { program } from '../processes/support/bundle'
import { type Client, deadline, items, join, sellOne, until } from '../rooms/support'

const engines = { redis: () => startRedis(['a']), nats: () => startNats({ size: 1 }), postgres: startPostgres }
let bundled: Promise<string> | undefined

async function start(kind: string, address: string) {
  bundled ??= program('room-server')
  const child = fork(await bundled, [kind, address])
  onTestFinished(() => void child.kill('SIGKILL'))
  const [port] = await once(child, 'message')
  const hasRoom = async () => (child.send('rooms') && (await once(child, 'message'))[0].length) > 0
  return { child, url: `ws://127.0.0.1:${port}/a`, hasRoom }
}

for (const kind of ['redis', 'nats', 'postgres'] as const)
  test.skipIf(!haveServers(kind))(`a room in ${kind} moves when its server dies`, async () => {
    const engine = await engines[kind]()
    onTestFinished(engine.stop)
    const [first, second, third] = await Promise.all([0, 1, 2].map(() => start(kind, engine.nodes[0]!.address)))
    // What a load balancer does.
    let alive = [first!, second!, third!]
    const clients: Client[] = []
    for (const at of [0, 1, 2]) clients.push(await join(() => alive[at % alive.length]!.url))
    expect(await Promise.all(alive.map(server => server.hasRoom()))).toEqual([true, false, false])

    const gone = await join(first!.url)
    expect(await gone.note.change(note => note.insert(0, 'saved')).reached('majority', deadline)).toMatchObject({
      kind: 'ok',
    })
    const sold: number[] = []
    let unknowns = 0
    async function buy(client: Client): Promise<void> {
      const outcome = await client.stock.update(sellOne, { deadline: '2s' }).catch(() => undefined)
      if (outcome?.kind === 'ok') sold.push(outcome.value)
      if (outcome?.kind === 'unknown') unknowns++
    }
    await buy(gone)
    await gone.close()

    const buying = clients.map(buy)
    clients.forEach((client, i) => client.cart.change(cart => cart.add(`item ${i}`)))
    first!.child.kill('SIGKILL')
    alive = [second!, third!]
    await Promise.all(buying)
    await until(() => clients.every(client => items(client).length === 3))

    // A frozen process still takes connections, and wakes up as if it had the room.
    const [owner, other] = (await second!.hasRoom()) ? [second!, third!] : [third!, second!]
    if (kind === 'redis') owner.child.kill('SIGSTOP')
    else owner.child.kill('SIGKILL')
    alive = [other]
    const late = await join(other.url)
    await buy(late)
    owner.child.kill('SIGCONT')
    await Promise.all(clients.map(buy))

    const { value: left } = (await late.stock.read(deadline)) as { value: number }
    expect(new Set(sold).size, 'nothing is sold twice').toBe(sold.length)
    expect(sold.length).toBeGreaterThanOrEqual(2)
    expect(10 - left - sold.length).toBeGreaterThanOrEqual(0)
    expect(10 - left - sold.length).toBeLessThanOrEqual(unknowns)
    late.here.change(here => here.set('late'))
    await until(() => [...clients, late].every(each => each.here.value.size === 1 && items(each).length === 3))
    expect([late.note.value, await other.hasRoom()]).toEqual(['saved', true])
  })
