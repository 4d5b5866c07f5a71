// Three processes share a room through a real engine. The one that has the room is killed, or frozen, while clients
// write and buy.

import { expect, test } from 'vitest'
import { haveServers } from '../../../scripts/servers/programs'
import { type Client, deadline, items, join, sellOne, until } from '../../rooms/support'
import { engineKinds } from './support/relays'
import { startEngine, startProcess } from './support/room-processes'

for (const kind of engineKinds)
  test.skipIf(!haveServers(kind))(`a room in ${kind} moves when its server dies`, async () => {
    const { address } = await startEngine(kind)
    const [first, second, third] = await Promise.all([0, 1, 2].map(() => startProcess(kind, address)))
    // Simulates a load balancer.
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
    const forwarded = await join(other.url)
    if (kind === 'redis') owner.child.kill('SIGSTOP')
    else owner.child.kill('SIGKILL')
    alive = [other]
    // The clients that are forwarded to it move by themselves, well before their own timeout of 45 s.
    const sent = forwarded.cart.change(cart => cart.add('item 0'))
    expect(await sent.reached('majority', { deadline: '25s' })).toMatchObject({ kind: 'ok' })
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

test.skipIf(!haveServers('redis'))('workers of node:cluster that share a port leave a room where it is', async () => {
  const { address } = await startEngine('redis')
  const { url, status } = await startProcess('redis', address, 'workers')
  const clients: Client[] = []
  for (let i = 0; i < 9; i++) clients.push(await join(url))
  const sold = await Promise.all(clients.map(client => client.stock.update(sellOne, deadline)))
  expect(sold.map(outcome => outcome.kind === 'ok' && outcome.value).sort()).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9])
  const workers: { rooms: number; clients: number; takeovers: number; errors: string[] }[] = await status()
  expect(workers.map(({ rooms }) => rooms).sort()).toEqual([0, 0, 1])
  expect(workers.filter(({ clients }) => clients > 0).length).toBeGreaterThan(1)
  expect(workers).toMatchObject(Array(3).fill({ takeovers: 0, errors: [] }))
})
