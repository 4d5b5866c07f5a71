// Concurrent calls of a strong field share one write, and each can be retried alone, on any store.

import { type Outcome, register, strong } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import type { AskOptions, StrongEngine } from 'meldkit/store'
import { expect, test } from 'vitest'
import { virtualGroup } from '../../../store/virtual-group'
import { preload } from '../../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../../support/virtual-time'

const schema = { log: strong(register('')) }
type Fault = 'answer lost' | 'request lost'

/** Two stores on an engine whose writes take 10 ms. After a fault it is unreachable until `heal`. */
async function storesIn(time: VirtualTime) {
  await preload()
  const [group, engine] = [virtualGroup(time), memoryEngine()]
  const line = { fault: undefined as Fault | undefined, isDown: false, writes: 0 }
  const down = { kind: 'failed', reason: 'Down.' } as const
  function connect(): StrongEngine {
    const { update: _, ...inner } = engine.strong()
    return {
      ...inner,
      read: async (...asked) => (line.isDown ? down : inner.read(...asked)),
      async compareAndSet(...asked) {
        if (line.isDown) return down
        const { fault } = line
        line.writes++
        await new Promise<void>(resolve => time.clock.after(10, resolve, false))
        if (fault === undefined) return inner.compareAndSet(...asked)
        if (fault === 'answer lost') await inner.compareAndSet(...asked)
        Object.assign(line, { fault: undefined, isDown: true })
        return { kind: 'unknown', reason: 'Lost.' }
      },
    }
  }
  const start = (replica: string) => time.wait(group.openStore(schema, { replica, engine: { strong: connect() } }))
  const [a, b] = [await start('a'), await start('b')]
  const append = (text: string, options?: AskOptions, store = a) => store.log.update(log => log + text, options)
  /** Appends texts while an earlier write is running, so that they share the next one. */
  async function together(texts: readonly string[], fault?: Fault) {
    void append('>')
    await time.pass(5)
    line.fault = fault
    return time.wait(Promise.all(texts.map(text => append(text, { deadline: 500 }))))
  }
  const retry = (outcome: Outcome<unknown> | undefined, text: string, store = a) => {
    if (outcome?.kind !== 'unknown') return expect.unreachable(`Expected unknown, got ${outcome?.kind}.`)
    return time.wait(append(text, { operation: outcome.operation, deadline: 500 }, store))
  }
  return { ...group, a, b, line, together, retry }
}

const withStores = <Args extends unknown[]>(
  body: (world: Awaited<ReturnType<typeof storesIn>>, ...args: Args) => Promise<void>,
) =>
  inVirtualTime<Args>(async (time, ...args) => {
    const world = await storesIn(time)
    await body(world, ...args).finally(world.closeAll)
    expect(world.errors).toEqual([])
  })

test(
  'calls that wait for the same write share the next one, and each has its own result',
  withStores(async ({ together, line }) => {
    expect(await together([...'xyz'])).toMatchObject([{ value: '>x' }, { value: '>xy' }, { value: '>xyz' }])
    expect(line.writes).toBe(2)
  }),
)

test.each([
  ['answer lost', 'a', ['>xy', '>x']],
  ['answer lost', 'b', ['>xy', '>x']],
  ['request lost', 'a', ['>y', '>yx']],
  ['request lost', 'b', ['>y', '>yx']],
] as const)(
  'after a shared write with its %s, retries on the store %s apply each call once',
  withStores(async (world, fault, name, [first, second]) => {
    const { together, retry, line } = world
    const [x, y] = await together([...'xy'], fault)
    expect(await retry(y, 'y', world[name])).toMatchObject({ ...y, reason: expect.any(String) })
    line.isDown = false
    const outcomes = [await retry(y, 'y', world[name]), await retry(x, 'x', world[name])]
    const { writes } = line
    outcomes.push(await retry(y, 'y', world[name]))
    expect(outcomes).toMatchObject([{ value: first }, { value: second }, { value: first }])
    expect(line.writes).toBe(writes)
  }),
)

test(
  'large results of a shared write are recovered by their own store, and elsewhere only the last one',
  withStores(async ({ together, retry, line, b }) => {
    const long = 'x'.repeat(3000)
    const [x, y] = await together([long, 'y'], 'answer lost')
    line.isDown = false
    expect([await retry(x, long, b), await retry(y, 'y', b), await retry(x, long)]).toMatchObject([
      { kind: 'unknown', reason: expect.stringContaining('was applied') },
      { value: `>${long}y` },
      { value: `>${long}` },
    ])
  }),
)
