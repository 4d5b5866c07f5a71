// Stores with different versions of a schema share one stream, without any connection between them.

import fc from 'fast-check'
import { causal, eventual, list, lwwRegister, orMap, pnCounter, type Schema, struct } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { open, type RelayEngine, type Store, type StoreOptions } from 'meldkit/store'
import { expect, test } from 'vitest'
import { assembly, chunkOverhead, chunksAgeMax, cut, decodeChunk } from '../../../src/guarantees/eventual/engine-chunks'
import { isLayoutChunk, streamLayouts } from '../../../src/guarantees/eventual/engine-codec'
import { withBlobs } from '../../../src/protocol/wire/blobs'
import { planOf } from '../../../src/store/make-plan'
import { slow } from '../../support/depth'
import { preload } from '../../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'

const [title, likes] = [lwwRegister(''), eventual(pnCounter())]
const first = { likes, items: eventual(orMap(struct({ title, note: lwwRegister('') }))) }
const second = {
  likes,
  items: eventual(orMap(struct({ title, amount: pnCounter() }))),
  log: causal(orMap(struct({ title }))),
}
const retyped = { likes, items: eventual(orMap(struct({ title: pnCounter() }))) }
const trimming = { stream: { gatherMs: 0, snapshotMessages: 4 } }
const schemaError = { code: 'schema', message: expect.stringContaining('"items.title" is stored as lwwRegister') }

async function world(time: VirtualTime) {
  await preload()
  const engine = memoryEngine()
  const errors: unknown[] = []
  const usual = { clock: time.clock, onError: (error: unknown) => void errors.push(error) }
  return {
    engine,
    errors,
    start: <S extends Schema>(schema: S, options: StoreOptions = {}, relay = engine.relay()) =>
      time.wait(open(schema as Schema, { ...usual, engine: { relay }, ...options })) as Promise<Store<S>>,
    /** Writes until the engine has dropped all earlier messages. */
    async trim(store: Pick<Store<typeof first>, 'likes'>) {
      for (let n = 0; n < 20; n++) {
        store.likes.change(counter => counter.increment())
        await time.pass(20)
      }
      expect(await time.wait(engine.relay().loadSnapshot('meldkit/stream', { deadlineMs: 1000 }))).toHaveProperty(
        'value.upTo',
      )
    },
  }
}

test.each([100_000, 600])(
  'snapshots of an old store keep unknown fields, with messages of %i bytes',
  slow,
  messageBytesMax =>
    inVirtualTime(async time => {
      const { engine, errors, start, trim } = await world(time)
      const relay = () => ({ ...engine.relay(), messageBytesMax })
      const [old, now] = [await start(first, trimming, relay()), await start(second, {}, relay())]
      old.items.change(items => items.at('1').note.set('cold'))
      now.items.change(items => items.at('1').amount.increment(3))
      now.items.change(items => items.at('1').title.set('milk'))
      now.log.change(log => log.at('1').title.set('added'))
      await time.pass(200)
      expect(old.items.value.get('1')).toEqual({ title: 'milk', note: 'cold' })
      await time.wait(now.close())
      await trim(old)
      const late = await start(second)
      expect([late.items.value.get('1'), late.log.value.get('1')]).toEqual([
        { title: 'milk', amount: 3 },
        { title: 'added' },
      ])
      await time.pass(1000)
      expect(late.export()).toEqual(old.export())
      expect(errors).toEqual([])
    })(),
)

test(
  'the description of a schema (its layout) survives trimming the stream',
  slow,
  inVirtualTime(async time => {
    const { start, trim } = await world(time)
    const now = await start(second)
    now.likes.change(counter => counter.increment())
    await trim(await start({ likes }, trimming))
    now.items.change(items => items.at('1').title.set('milk'))
    await time.pass(100)
    expect((await start(first)).items.value.get('1')?.title).toBe('milk')
  }),
)

test(
  'open rejects another type, before and after trimming',
  inVirtualTime(async time => {
    const { errors, start, trim } = await world(time)
    const old = await start(first, trimming)
    await time.wait(old.items.change(items => items.at('1').title.set('milk')).reached('engine'))
    await expect(start(retyped)).rejects.toMatchObject(schemaError)
    await trim(old)
    await expect(start(retyped)).rejects.toMatchObject(schemaError)
    await expect(start({ likes: eventual(list()) })).rejects.toMatchObject({ code: 'schema' })
    expect((await start(first)).export()).toEqual(old.export())
    expect(errors).toEqual([])
  }),
)

test(
  'a store that opened without the engine reports another type later, and writes nothing',
  inVirtualTime(async time => {
    const { engine, errors, start } = await world(time)
    const old = await start(first)
    await time.wait(old.items.change(items => items.at('1').title.set('milk')).reached('engine'))
    const before = old.export()
    engine.stall()
    const wrong = await start(retyped, trimming)
    wrong.items.change(items => items.at('1').title.increment())
    engine.heal()
    await time.pass(70_000)
    expect(errors).toMatchObject([schemaError])
    expect(wrong.status().engines.relay).toMatchObject({ isCaughtUp: false, problem: schemaError.message })
    expect((await start(first)).export()).toEqual(before)
  }),
)

test(
  "when two types are written for a field at once, the first wins and the other's data is kept",
  inVirtualTime(async time => {
    const { engine, errors, start, trim } = await world(time)
    const [inner, held] = [engine.relay(), [] as Uint8Array[]]
    // After the message that finds the end, all of its messages are delayed.
    const publish: RelayEngine['publish'] = (stream, bytes, deadline) =>
      inner.publish(held.push(bytes) > 1 ? 'elsewhere' : stream, bytes, deadline)
    const wrong = await start(retyped, {}, { ...inner, publish })
    await time.wait(wrong.items.change(items => items.at('1').title.increment()).reached('engine'))
    const old = await start(first, trimming)
    old.items.change(items => items.at('1').title.set('milk'))
    for (const bytes of held) await time.wait(inner.publish('meldkit/stream', bytes, { deadlineMs: 1000 }))
    await trim(old)
    expect(errors).toMatchObject([schemaError])
    const late = await start(first)
    expect([late.items.value.get('1')?.title, late.likes.value]).toEqual(['milk', 20])
    expect(late.status().schema.unknownBytes).toBeGreaterThan(0)
  }),
)

test(
  'a message whose layout was lost is read once the layout arrives',
  inVirtualTime(async time => {
    const { engine, start } = await world(time)
    const inner = engine.relay()
    const publish: RelayEngine['publish'] = (stream, bytes, deadline) =>
      inner.publish(isLayoutChunk(decodeChunk(bytes)) ? 'elsewhere' : stream, bytes, deadline)
    const [old, now] = [await start(first), await start(second, {}, { ...inner, publish })]
    now.items.change(items => items.at('1').title.set('milk'))
    await time.pass(100)
    expect(old.status().engines.relay?.problem).toContain('"items"')
    const next = await start(second)
    next.likes.change(counter => counter.increment())
    await time.pass(100)
    for (const store of [old, await start(first)]) {
      expect([store.items.value.get('1')?.title, store.likes.value]).toEqual(['milk', 1])
      expect(store.status().engines.relay).toMatchObject({ isConnected: true, problem: undefined })
    }
  }),
)

test('a writer renews its layout in time, and an unused one is forgotten', slow, () => {
  const begun = assembly()
  const layoutsOf = (schema: Schema) => streamLayouts(planOf(schema), begun, { messageBytesMax: 100_000 })
  const [gone, writer] = [layoutsOf(first), layoutsOf(second)]
  const publish = (messages: readonly Uint8Array[]) => messages.map(bytes => begun.take(decodeChunk(bytes))).length
  const message = cut('a', 1, new Uint8Array(), 1000)
  publish(gone.renewal())
  let renewals = 0
  for (let n = 0; n < 1.2 * chunksAgeMax; n += publish(message)) renewals += publish(writer.renewal())
  expect([renewals, begun.pending.size, writer.forSnapshot().length, gone.forSnapshot().length]).toEqual([3, 1, 0, 1])
})

test('a layout is cut to the limit that the engine has when it is sent', () => {
  const engine = { messageBytesMax: 100_000 }
  const layouts = streamLayouts(planOf(first), assembly(), engine)
  engine.messageBytesMax = chunkOverhead + 10
  expect(layouts.renewal().length).toBeGreaterThan(1)
})

test('a malformed layout is ignored', () => {
  const encoded = fc.oneof(fc.json(), fc.string()).map(text => withBlobs(({ head }) => head.value(text)))
  fc.assert(
    fc.property(fc.oneof(fc.uint8Array(), encoded), bytes => {
      const begun = assembly()
      begun.take({ from: 'layout:x/0', number: 1, at: 0, count: 2, bytes })
      return !streamLayouts(planOf(first), begun, { messageBytesMax: 1000 }).update()
    }),
  )
})
