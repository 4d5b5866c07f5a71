// Long requests and answers on a line that breaks before a link's first window has arrived.
// @module-tag slow

import { callsOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { inVirtualTime } from '../../support/virtual-time'
import { type actions, dataBytes, maps, type SlowGroup, slowGroup } from './calls-support'

const deadline = { deadline: '2m' } as const
/** Without it, the peer's offer would arrive before the node repeats its request. */
const latencyMs = 30
const isOk = { kind: 'ok' }

interface Scene {
  readonly prepare?: (group: SlowGroup) => Promise<unknown>
  readonly run: (group: SlowGroup, value: string) => Promise<unknown>
  /** How often the value has to travel. Default: once. */
  readonly copies?: number
}

const scenes: Record<string, Scene> = {
  'a strong row': { run: ({ client }, value) => client.strongMap.change(map => map.set('k', value), deadline) },
  'a row under a read rule': {
    run: ({ client }, value) => client.ruledMap.change(map => map.set('k', value), deadline),
  },
  'a quorum row': { run: ({ client }, value) => client.quorumMap.change(map => map.set('k', value), deadline) },
  'a quorum value without a deadline': { run: ({ client }, value) => client.quorumValue.write(value) },
  'an update of a long strong value': {
    prepare: ({ server, text }) => server.strongValue.update(() => text(dataBytes)),
    run: ({ client }, value) => client.strongValue.update(() => value, deadline),
    copies: 2,
  },
  'the arguments and the result of an action': {
    run: ({ client }, value) => callsOf<typeof actions>(client).echo(value, deadline),
    copies: 2,
  },
}
for (const name of maps)
  scenes[`a read of a ${name}`] = {
    prepare: ({ fill }) => fill(name),
    run: ({ client }) => client[name].read(deadline),
  }

/** Returns a function that ends the breaks. */
function breakEvery(ms: number, breakLine: () => void): () => void {
  let timer = setTimeout(function next() {
    breakLine()
    timer = setTimeout(next, ms)
  }, ms)
  return () => clearTimeout(timer)
}

for (const [name, { prepare, run, copies = 1 }] of Object.entries(scenes))
  test.for([1500, 7000])(`${name} continues after a break every %i ms, and later edits pass it`, ms =>
    inVirtualTime(async time => {
      const group = await slowGroup(time, ['a'], latencyMs)
      const { client, wait, pass, text } = group
      if (prepare) await wait(prepare(group))
      const stop = breakEvery(ms, group.breakLine)
      let isDone = false
      const outcome = run(group, text(dataBytes)).finally(() => (isDone = true))
      await pass(2000)
      const edits = [
        client.notes.change(notes => notes.set('short', 'note')).reached('accepted'),
        client.seats.change(seats => seats.set('A1', 'kim'), deadline),
      ]
      expect([await wait(Promise.all(edits)), isDone]).toMatchObject([[isOk, isOk], false])
      expect(await wait(outcome)).toMatchObject(isOk)
      stop()
      // Each break costs a handshake, an offer and the bytes in flight.
      expect(group.copies() / copies).toBeLessThan(ms < 5000 ? 1.7 : 1.2)
      await group.closeAll()
      expect(group.errors).toEqual([])
    })(),
  )

test(
  'an edit passes a strong change that is far above the threshold of backpressure',
  inVirtualTime(async time => {
    const { client, server, text, wait, pass, closeAll } = await slowGroup(time, ['a'], latencyMs)
    const outcome = client.strongMap.change(map => map.set('k', text(4 * dataBytes)), deadline)
    await pass(3000)
    client.notes.change(notes => notes.set('short', 'note'))
    await pass(2000)
    expect(server.notes.value.get('short')).toBe('note')
    expect(await wait(outcome)).toMatchObject(isOk)
    await closeAll()
  }),
)

test(
  'a long change that is repeated on many connections is applied once',
  inVirtualTime(async time => {
    const { client, server, text, wait, breakLine, closeAll } = await slowGroup(time, ['a'], latencyMs)
    const stop = breakEvery(1500, breakLine)
    const value = text(dataBytes / 2)
    await wait(client.strongValue.update(old => old + value, deadline))
    await wait(client.strongMap.change(map => map.set('k', (map.get('k') ?? '') + value), deadline))
    stop()
    expect(await wait(server.strongValue.read())).toMatchObject({ value })
    expect(await wait(server.strongMap.read())).toMatchObject({ value: new Map([['k', value]]) })
    await closeAll()
  }),
)

test(
  'a member continues a long vote on a line to another member that keeps breaking',
  inVirtualTime(async time => {
    const { stores, hub, text, wait, copies, closeAll } = await slowGroup(time, ['a', 'b'], latencyMs)
    const stop = breakEvery(1500, () => {
      hub.cut('a', 'b')
      hub.heal('a', 'b')
    })
    for (const { strongMap } of stores)
      expect(await wait(strongMap.change(map => map.set('k', text(dataBytes)), deadline))).toMatchObject(isOk)
    stop()
    expect(copies()).toBeLessThan(3.5)
    await closeAll()
  }),
)
