// A strong register stays near the size of its value, and resumed operations still get their own result.

import { register, strong } from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { open, type StrongEngine } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { failed, unknown } from '../../../../src/core/base/outcome'
import { decodeRegister, encodeRegister } from '../../../../src/guarantees/strong/register/codec'
import { slow } from '../../../support/depth'

const schema = { doc: strong(register('')) }
const text = (n: number, size = 20_000) => String(n).padEnd(size, 'x')

/** An engine with a size limit. `loseNext` lets one write land, aborts its caller and loses the answer. */
function limited(valueBytesMax = 1024 * 1024) {
  const server = memoryEngine()
  const seen = { key: '', bytes: 0, loseNext: undefined as AbortController | undefined }
  function client(): StrongEngine {
    const engine = server.strong()
    const compareAndSet: StrongEngine['compareAndSet'] = async (writes, deadline) => {
      Object.assign(seen, { key: writes[0]!.key, bytes: writes[0]!.value!.length })
      if (seen.bytes > valueBytesMax) return failed('too large')
      const swap = await engine.compareAndSet(writes, deadline)
      if (seen.loseNext === undefined) return swap
      seen.loseNext.abort()
      seen.loseNext = undefined
      return new Promise(() => {})
    }
    const { update: _, ...unlocked } = engine
    return { ...unlocked, valueBytesMax, compareAndSet }
  }
  const start = () => open(schema, { replica: 'shop', engine: { strong: client() } })
  async function once(f: (value: string) => string, options = {}) {
    const store = await start()
    return store.doc.update(f, { deadline: '5s', ...options }).finally(() => store.close())
  }
  return { server, seen, start, once }
}

test(
  'a value near the limit stays writable by any number of writers, and by one that was idle meanwhile',
  slow,
  async () => {
    const { start, once } = limited(4000)
    const idle = await start()
    await idle.doc.update(() => 'first')
    for (let n = 0; n < 140; n++)
      expect(await once(() => text(n, 3800))).toMatchObject({ kind: 'ok', value: text(n, 3800) })
    expect(await idle.doc.update(() => 'last')).toMatchObject({ kind: 'ok', value: 'last' })
    await idle.close()
  },
)

test('a register with a whole result in each row shrinks at the next write', slow, async () => {
  const { server, seen, once } = limited()
  await once(() => text(0))
  const [raw, deadline] = [server.strong(), { deadlineMs: 5000 }]
  const found = await raw.read([seen.key], deadline)
  const entry = (found.kind === 'ok' ? found.value : [])[0]!
  const rows = Array.from({ length: 50 }, (_, n) => {
    return { writer: `old:${n}`, number: 1, result: [text(n)], version: n + 1, place: n + 1 }
  })
  const value = encodeRegister({ ...decodeRegister(entry.value!), version: 50, places: 50, rows })
  await raw.compareAndSet([{ ...entry, value }], deadline)
  await once(() => text(51))
  expect(seen.bytes).toBeLessThan(44_000)
  await once(() => text(52))
  expect(seen.bytes).toBeLessThan(24_000)
})

test('a resumed update is applied once, and returns its own result or none', async () => {
  const { seen, start, once } = limited()
  const store = await start()
  const append = (value: string) => value + text(1)
  seen.loseNext = new AbortController()
  const lost = await store.doc.update(append, { signal: seen.loseNext.signal })
  if (lost.kind !== 'unknown') throw new Error(lost.kind)
  const { operation } = lost
  expect(await once(append, { operation })).toMatchObject({ kind: 'ok', value: text(1) })
  await once(value => `${value}!`)
  expect(await once(append, { operation })).toEqual(unknown(operation, expect.stringContaining('was applied')))
  expect(await store.doc.update(append, { operation })).toMatchObject({ kind: 'ok', value: text(1) })
  expect(await store.doc.read()).toMatchObject({ value: `${text(1)}!` })
  await store.close()
})

test('among members, messages do not grow with the number of writers', slow, async () => {
  const hub = inProcessHub()
  const members = ['a', 'b', 'c']
  let largest = 0
  function start(replica: string) {
    const transport = hub.transport(replica)
    const measured: typeof transport.start = host =>
      transport.start({
        ...host,
        connected(connection) {
          const send = (frame: Uint8Array) => {
            largest = Math.max(largest, frame.length)
            connection.send(frame)
          }
          return host.connected({ ...connection, send })
        },
      })
    return open(schema, { replica, members, peers: [{ ...transport, start: measured }] })
  }
  const stores = await Promise.all([...members, 'x', 'y', 'z'].map(start))
  for (const [n, { doc }] of stores.entries())
    expect(await doc.update(() => text(n), { deadline: '20s' })).toMatchObject({ kind: 'ok', value: text(n) })
  expect(largest).toBeGreaterThan(20_000)
  expect(largest).toBeLessThan(45_000)
  await Promise.all(stores.map(store => store.close()))
})
