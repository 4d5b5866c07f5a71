// Invalid input over real WebSockets closes the sender's connection, and affects no other client.

import { setTimeout as sleep } from 'node:timers/promises'
import { type ReplicaId, replicaId } from 'meldkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { encodeHello } from '../../../src/runtime/connections/handshake'
import { type Dice, diceFrom, seed } from '../../lab/check/support/dice'
import type { NodeMessage } from '../../protocol/support/full-node'
import { encodeMessage } from '../../protocol/support/full-node'
import { isLong } from '../../support/depth'
import { type Attacker, attack, hello, nameOfAttacker } from './support/attacker'
import { type Besieged, besieged, changes, greeting, inSession, written } from './support/besieged'
import { messagesOfAllKinds } from './support/messages'

let town: Besieged
beforeAll(async () => {
  town = await besieged()
})
afterAll(() => town.end())

const bytesOf = (dice: Dice, length: number) => Uint8Array.from({ length }, () => dice(256))
const own = replicaId(nameOfAttacker, 2)

/** For each case: the expected close reason, and the input. */
const attacks: Readonly<Record<string, readonly [RegExp, (it: Attacker) => unknown]>> = {
  'random bytes': [/refused/, it => it.raw(bytesOf(diceFrom(seed), 500))],
  'text in place of bytes': [/expected binary/, it => it.socket.send('GET / HTTP/1.1')],
  'an empty frame': [/a header of/, it => it.raw(new Uint8Array(0))],
  'half a frame': [
    /frame 0 as it was sent/,
    it => it.raw(it.frames('hello', encodeHello(hello()))[0]!.subarray(0, 20)),
  ],
  // The transport closes before the frame is in memory.
  'a frame larger than allowed': [/before the handshake/, it => it.raw(new Uint8Array(300_000))],
  'a hello larger than allowed': [/hello of at most/, it => it.raw(it.frames('hello', new Uint8Array(20_000))[0]!)],
  'another version of frames': [/version/, it => it.raw(it.frames('hello')[0]!.fill(9, 0, 1))],
  'another protocol': [/protocol/, it => it.enter({ protocol: 99 })],
  'another store': [/this is the store/, it => it.enter({ store: 'another' })],
  'the name of the victim': [/called victim, too/, it => it.enter({ name: 'victim' })],
  'the name of the friend': [/no friend/, it => it.enter({ name: 'friend', life: Date.now() * 2048 })],
  'a message before the hello': [/hello as the first/, it => it.send(new Uint8Array(3))],
  silence: [/no handshake within/, () => {}],
  'a hello and silence': [/no handshake within/, it => it.raw(it.frames('hello', encodeHello(hello()))[0]!)],
  'silence for long': [/nothing was received/, it => it.enter()],
  'bytes that are no message': [/refused/, it => it.enter().then(() => it.send(bytesOf(diceFrom(seed), 100)))],
  'a frame twice': [
    /frame 3/,
    async it => {
      await it.enter()
      const [frame] = it.frames('ping')
      it.raw(frame!)
      it.raw(frame!)
    },
  ],
  'frames in another order': [
    /frame 2/,
    async it => {
      await it.enter()
      for (const frame of [it.frames('ping')[0]!, it.frames('ping')[0]!].reverse()) it.raw(frame)
    },
  ],
  'a message larger than allowed': [
    /message of at most/,
    async it => {
      await it.enter()
      for (const frame of it.frames('message', new Uint8Array(66 * 1024 * 1024))) it.raw(frame)
    },
  ],
  'bytes that are no changes': [
    /Cannot decode/,
    async it => it.send(changes(await inSession(it), 0, 1, bytesOf(diceFrom(seed), 60))),
  ],
  'changes in the name of the victim': [
    /forged/,
    async it => {
      const { operation } = town.victim.items.change(edit => edit.add('own'))
      const id = operation!.slice(0, operation!.lastIndexOf('/')) as ReplicaId
      const items = Array.from({ length: 500 }, (_, i) => `forged ${i}`)
      it.send(changes(await inSession(it), 0, 1, written(id, ...items)))
    },
  ],
  'changes in the name of the friend': [
    // They are rejected, and the connection stays until its other side has been silent for too long.
    /nothing was received/,
    async it => it.send(changes(await inSession(it), 0, 1, written(replicaId('friend', 1_000_000), 'forged'))),
  ],
  'two histories under one name': [
    /fork|two histories|differ/i,
    async it => {
      const to = await inSession(it)
      it.send(changes(to, 0, 1, written(own, 'one')))
      it.send(changes(to, 1, 2, written(own, 'another')))
    },
  ],
}

describe("only the sender's connection is closed by", () => {
  test.each(Object.entries(attacks))('%s', async (_, [reason, run]) => {
    const attacker = await attack(town.port)
    await run(attacker)
    expect(await Promise.race([attacker.closed, sleep(30_000, 'still open')])).toMatch(reason)
    await town.nobodyIsDisturbed()
    expect([...town.victim.items.value].filter(item => item.startsWith('forged'))).toEqual([])
    // The operator can see the refusal.
    if (/refused/.test(reason.source)) expect(town.refusals.at(-1)).toMatch(/input was refused/)
  })
})

test('a replayed session changes nothing', async () => {
  const first = await attack(town.port)
  const to = await inSession(first)
  const played = [changes(to, 0, 1, written(own, 'one')), changes(to, 1, 2, written(own, 'one', 'two'))]
  for (const message of played) first.send(message)
  while (!town.victim.items.value.has('two')) await sleep(2)
  first.socket.close()
  await first.closed
  town.victim.items.change(edit => edit.remove('one'))
  const before = town.victim.export()
  const second = await attack(town.port)
  await inSession(second)
  for (const message of [...played, ...[...played].reverse(), ...played]) second.send(message)
  await town.nobodyIsDisturbed()
  expect(second.isClosed()).toBe(false)
  expect(town.victim.items.value.has('one')).toBe(false)
  expect(before.length).toBeGreaterThan(0)
  second.socket.close()
})

describe('damaged messages close one connection or do no harm:', () => {
  test.each(Object.keys(messagesOfAllKinds(0)))('%s', async kind => {
    const dice = diceFrom(seed)
    let refused = 0
    for (let i = 0; i < (isLong ? 400 : 20); i++) {
      const attacker = await attack(town.port)
      const to = await inSession(attacker)
      const bytes = encodeMessage(messagesOfAllKinds(to)[kind] as NodeMessage)
      attacker.send(damaged(dice, bytes))
      attacker.send(greeting())
      // Some messages are refused shortly after they were received.
      await Promise.race([attacker.closed, attacker.taken().then(() => sleep(20))])
      if (attacker.isClosed()) refused++
      attacker.socket.terminate()
    }
    await town.nobodyIsDisturbed()
    expect(refused).toBeGreaterThan(0)
  })
})

/** Truncates, extends or corrupts a message. */
function damaged(dice: Dice, bytes: Uint8Array): Uint8Array {
  const how = dice(4)
  if (how === 0) return bytes.slice(0, dice(bytes.length))
  if (how === 1) return Uint8Array.from([...bytes, dice(256)])
  const copy = bytes.slice()
  for (let i = 0; i <= dice(3); i++) copy[dice(copy.length)] = dice(256)
  return copy
}
