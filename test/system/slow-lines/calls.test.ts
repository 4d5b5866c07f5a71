// Strong and quorum operations and actions whose messages take longer than their timeouts.
// @module-tag slow

import { callsOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { inVirtualTime } from '../../support/virtual-time'
import { type actions, dataBytes, maps, rowCount, type SlowGroup, slowGroup } from './calls-support'

const trio = ['a', 'b', 'c']
const isOk = { kind: 'ok' }

function scene(title: string, copiesMax: number, body: (group: SlowGroup) => Promise<void>, members?: string[]): void {
  test(
    title,
    inVirtualTime(async time => {
      const group = await slowGroup(time, members)
      await body(group)
      await time.pass(10_000)
      expect(group.copies()).toBeLessThan(copiesMax)
      await group.closeAll()
      expect(group.errors).toEqual([])
    }),
  )
}

async function retried(read: (options: { deadline: number }) => Promise<{ kind: string }>): Promise<boolean> {
  for (let tries = 0; tries < 12; tries++) if ((await read({ deadline: 2000 })).kind === 'ok') return true
  return false
}

for (const name of maps) {
  scene(`a subscriber loads a ${name} once, while a sale passes it`, 1.2, async ({ client, fill, pass, wait }) => {
    await fill(name)
    const reasons = new Set()
    client[name].subscribe(({ reason }) => reasons.add(reason))
    await pass(3000)
    expect(await wait(client.seats.change(seats => seats.set('A1', 'kim'), { deadline: 2000 }))).toMatchObject(isOk)
    await pass(15_000)
    expect([client[name].value.value?.size, ...reasons]).toEqual([rowCount, undefined])
  })

  scene(`reads of a ${name} with short deadlines share one transfer`, 1.2, async ({ client, fill, wait }) => {
    await fill(name)
    expect(await wait(retried(client[name].read))).toBe(true)
  })
}

const writes: Record<string, (store: SlowGroup['client'], value: string) => Promise<unknown>> = {
  'strong row': (store, value) => store.strongMap.change(map => map.set('k', value)),
  'quorum row': (store, value) => store.quorumMap.change(map => map.set('k', value)),
  'strong value': (store, value) => store.strongValue.update(() => value),
  'quorum value': (store, value) => store.quorumValue.write(value),
}
// A break costs the bytes in flight and a handshake. Starting over would make 1.9 copies.
for (const [name, write] of Object.entries(writes))
  scene(`a long ${name} is uploaded once, across a break`, 1.3, async ({ client, server, text, wait, breakLine }) => {
    await wait(write(server, 'old'))
    await wait(client.strongMap.change(map => map.set('other', '')))
    setTimeout(breakLine, 13_000)
    expect(await wait(write(client, text(dataBytes)))).toMatchObject(isOk)
  })

scene('a retry finds the answer to a long write that has timed out', 1.2, async ({ client, text, wait }) => {
  const value = text(dataBytes)
  const write = (options: object) => wait(client.strongMap.change(map => map.set('k', value), options))
  const first = await write({ deadline: 2000 })
  if (first.kind !== 'unknown') throw new Error('The write must time out.')
  expect(await write({ operation: first.operation })).toMatchObject(isOk)
})

scene(
  'a client loads a quorum map from one of three members',
  1.2,
  async ({ client, fill, wait }) => {
    await fill('quorumMap')
    expect(await wait(client.quorumMap.read())).toMatchObject(isOk)
  },
  trio,
)

scene(
  'a client loads a quorum map elsewhere if the first member is silent',
  2.4,
  async ({ client, fill, wait, hub }) => {
    await fill('quorumMap')
    hub.stall('kim', 'a')
    expect(await wait(client.quorumMap.read())).toMatchObject(isOk)
  },
  trio,
)

async function leaveBehind({ hub, fill, pass }: SlowGroup): Promise<void> {
  for (const name of 'ab') hub.cut(name, 'c')
  await fill('strongMap')
  for (const name of 'ab') hub.heal(name, 'c')
  await pass(2000)
}

scene(
  'a member catches up once while voting goes on, and then replaces one',
  1.3,
  async group => {
    const { server, hub, wait, pass } = group
    await leaveBehind(group)
    for (let i = 0; i < 20; i++) {
      if (i === 19) hub.cut('a', 'b')
      expect(await wait(server.strongMap.change(map => map.set('k', `${i}`), { deadline: 1000 }))).toMatchObject(isOk)
      await pass(1000)
    }
  },
  trio,
)

scene(
  'a member that is behind finishes reads with short deadlines',
  2.4,
  async group => {
    await leaveBehind(group)
    expect(await group.wait(retried(group.stores[2]!.strongMap.read))).toBe(true)
  },
  trio,
)

scene('long arguments and a long result travel once', 2.2, async ({ client, text, wait }) => {
  expect(await wait(callsOf<typeof actions>(client).echo(text(dataBytes)))).toMatchObject(isOk)
})

for (const breakMs of [100, 6000])
  scene(`only a result with edits waits for a download that breaks after ${breakMs} ms`, Infinity, async group => {
    const { client, server, text, wait, pass, breakLine } = group
    const calls = callsOf<typeof actions>(client)
    await wait(calls.echo(''))
    server.notes.change(notes => notes.set('long', text(dataBytes)))
    await pass(1000)
    const seen = calls.note('mine').then(({ kind }) => [kind, client.notes.value.get('last')])
    setTimeout(breakLine, breakMs)
    await pass(3000)
    expect(await wait(calls.echo('', { deadline: 2000 }))).toMatchObject(isOk)
    expect(await wait(seen)).toEqual(['ok', 'mine'])
  })

scene('a result waits for its edits while the client is offline', 1.3, async group => {
  const { client, server, text, wait, pass, hub } = group
  server.notes.change(notes => notes.set('long', text(dataBytes)))
  await pass(1000)
  const call = callsOf<typeof actions>(client).note('mine', { deadline: '5m' })
  const seen = call.then(({ kind }) => [kind, client.notes.value.get('last')])
  await pass(3000)
  hub.cut('kim', 'a')
  await pass(60_000)
  hub.heal('kim', 'a')
  expect(await wait(seen)).toEqual(['ok', 'mine'])
})

// The timer that watches for a stalled sync starts with the connection, and fires 8 s into this scene.
scene('a result travels once, although an edit is pending 10 s after connecting', 0.8, async group => {
  const { client, text, wait, pass } = group
  const call = callsOf<typeof actions>(client).echo(text(dataBytes / 3))
  await pass(7900)
  client.notes.change(notes => notes.set('short', 'note'))
  expect(await wait(call)).toMatchObject(isOk)
})
