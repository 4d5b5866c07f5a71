// Floods a store over real WebSockets. Its memory stays bounded, and it keeps serving an honest client.

import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { replicaId } from 'meldkit'
import { afterEach, expect, test } from 'vitest'
import type { WebSocket } from 'ws'
import { type Attacker, attack, nameOfAttacker } from './support/attacker'
import { type Besieged, besieged, changes, greeting, inSession, written } from './support/besieged'

setFlagsFromString('--expose_gc')
const collect = runInNewContext('gc') as () => void

const towns: Besieged[] = []
afterEach(() => Promise.all(towns.splice(0).map(town => town.end())))
async function built(...options: Parameters<typeof besieged>): Promise<Besieged> {
  const town = await besieged(...options)
  towns.push(town)
  return town
}

const mebi = 1024 * 1024
/**
 * The attacker is in this process, too, so bounds are generous: far below what a flood sends, far above what is noise.
 */
const memoryMax = 64 * mebi

async function used(): Promise<number> {
  collect()
  // Sent buffers are freed in the next turn of the event loop.
  await sleep(0)
  collect()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

/** Sends up to `bytesMax` bytes while the server accepts them, and buffers little itself. */
async function flood(socket: WebSocket, bytesMax: number, next: () => number): Promise<number> {
  let bytes = 0
  for (let stuck = 0; bytes < bytesMax && socket.readyState === socket.OPEN && stuck < 1000; ) {
    if (socket.bufferedAmount > mebi) {
      stuck++
      await sleep(1)
      continue
    }
    stuck = 0
    for (let i = 0; i < 32; i++) bytes += next()
    await sleep(0)
  }
  return bytes
}

/** Returns the memory growth during a flood, and checks that the honest client is served. */
async function grown(town: Besieged, run: () => Promise<unknown>): Promise<number> {
  const before = await used()
  let most = 0
  const timer = setInterval(async () => {
    const { heapUsed, external } = process.memoryUsage()
    // Garbage counts only when it stays.
    if (heapUsed + external - before > memoryMax) most = Math.max(most, (await used()) - before)
  }, 50)
  const done = run()
  await town.nobodyIsDisturbed()
  await done
  clearInterval(timer)
  await town.nobodyIsDisturbed()
  const left = (await used()) - before
  return Math.max(most, left)
}

const message = (it: Attacker, ...args: Parameters<Attacker['send']>): number => {
  it.send(...args)
  return 500
}

test('a flood of handshakes leaves memory bounded', async () => {
  const town = await built()
  const attacker = await attack(town.port)
  await inSession(attacker)
  expect(await grown(town, () => flood(attacker.socket, 10 * mebi, () => message(attacker, greeting())))).toBeLessThan(
    memoryMax,
  )
})

test('a flood of out-of-order changes leaves memory bounded', async () => {
  const town = await built()
  const attacker = await attack(town.port)
  const to = await inSession(attacker, 'causal')
  const bytes = written(replicaId(nameOfAttacker, 3), 'x'.repeat(100_000))
  let number = 5
  const next = () => {
    const early = changes(to, ++number, number + 1, bytes)
    attacker.send({ ...early, to: 'causal' } as typeof early)
    return bytes.length
  }
  expect(await grown(town, () => flood(attacker.socket, 100 * mebi, next))).toBeLessThan(memoryMax)
})

test('a flood of WebSocket pings from a client that reads nothing leaves memory bounded', async () => {
  // The keep-alive timeout must not be what ends the connection.
  const town = await built({ keepAliveMs: 60_000 })
  const attacker = await attack(town.port)
  await attacker.enter()
  attacker.socket.pause()
  const payload = new Uint8Array(125)
  const next = () => {
    attacker.socket.ping(payload)
    return payload.length
  }
  expect(await grown(town, () => flood(attacker.socket, 80 * mebi, next))).toBeLessThan(memoryMax)
  attacker.socket.terminate()
})

test('a peer that reads nothing uses little memory and is disconnected, however much data is pending', async () => {
  const write = async (town: Besieged) => {
    for (let i = 0; i < 50; i++) {
      town.friend.items.change(edit => edit.add(`${i}${'x'.repeat(200_000)}`))
      await sleep(5)
    }
  }
  const usual = await built()
  const grownAsUsual = await grown(usual, () => write(usual))
  const town = await built()
  const attacker = await attack(town.port)
  await inSession(attacker)
  attacker.socket.pause()
  expect((await grown(town, () => write(town))) - grownAsUsual).toBeLessThan(memoryMax / 8)
  while (town.victim.status().peers[nameOfAttacker]?.isConnected === true) await sleep(20)
  await town.nobodyIsDisturbed()
})

test('unauthorized connections stay within the limit, and closed ones are freed', async () => {
  const town = await built({ connectionsMax: 20 })
  for (let i = 0; i < 60; i++) {
    const attacker = await attack(town.port)
    await attacker.enter({ name: `stranger ${i}` })
    attacker.send(greeting())
    if (i % 3 > 0) attacker.socket.terminate()
  }
  await town.nobodyIsDisturbed()
  expect(town.refusals.some(text => text.includes('more than 20 connections'))).toBe(true)
  expect(Object.keys(town.victim.status().peers).length).toBeLessThan(45)
})

test('connections with incomplete handshakes are closed', async () => {
  const town = await built({ connectionsMax: 50 })
  const attackers = await Promise.all(Array.from({ length: 100 }, () => attack(town.port)))
  for (const attacker of attackers) if (!attacker.isClosed()) attacker.raw(new Uint8Array(0).fill(1))
  await Promise.all(attackers.map(attacker => attacker.closed))
  await town.nobodyIsDisturbed()
  // There is room again.
  const last = await attack(town.port)
  await last.enter()
  expect(last.isClosed()).toBe(false)
  last.socket.terminate()
})
