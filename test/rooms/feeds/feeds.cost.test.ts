// A change costs a feed the same in a small and a large room. `test/system/servers/rooms-feed.test.ts` has 100,000
// rows.
// @module-tag slow

import { EventEmitter } from 'node:events'
import { addWinsSet, causal, eventual, lwwMap, lwwRegister, orMap, quorum, struct } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { expect, test } from 'vitest'
import { stepsOfAsync } from '../../support/steps'

const schema = {
  numbers: eventual(lwwMap<number>()),
  cards: causal(orMap(struct({ title: lwwRegister('') }))),
  tags: eventual(addWinsSet<string>()),
  seats: quorum(lwwMap<number>()),
}

async function stepsPerChange(size: number): Promise<number> {
  let [position, delivered] = [undefined as string | undefined, (_: number): void => {}]
  const server = await rooms(schema, {
    server: new EventEmitter(),
    feeds: {
      copy: {
        fields: ['numbers', 'cards', 'tags', 'seats'],
        position: () => position,
        apply({ to, rows }) {
          position = to
          delivered(rows.length)
        },
      },
    },
  })
  const room = await server.open('a')
  async function write(keys: readonly string[]): Promise<void> {
    let missing = 4 * keys.length
    await new Promise<void>(resolve => {
      delivered = count => {
        missing -= count
        if (missing === 0) resolve()
      }
      room.numbers.change(numbers => keys.map(key => numbers.set(key, 1)))
      room.cards.change(cards => keys.map(key => cards.at(key).title.set(key)))
      void room.seats.change(seats => keys.map(key => seats.set(key, 1)))
      room.tags.change(tags => keys.map(key => tags.add(key)))
    })
  }
  await write(Array.from({ length: size }, (_, i) => `old ${i}`))
  await write(['first'])
  const steps = await stepsOfAsync(async () => {
    for (let i = 0; i < 10; i++) await write([`new ${i}`])
  })
  await server.close()
  return steps / 10
}

test('a changed row costs about the same in a room twenty times as large', async () => {
  expect((await stepsPerChange(4000)) / (await stepsPerChange(200))).toBeLessThan(1.5)
})
