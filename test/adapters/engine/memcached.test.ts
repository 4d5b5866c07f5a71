// The memcached engine on a fake driver, in virtual time. test/system/servers has the tests on a real server.

import { memcached } from 'meldkit/engine/memcached'
import { Client } from 'memjs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { errorNaming } from '../../support/naming'
import { inVirtualTime } from '../../support/virtual-time'
import { deadline, testLaws } from './support'

const cache = () => memcached({ servers: ['127.0.0.1:1'] })

/** Answers GET, ADD and REPLACE of the binary protocol, without a socket. */
function fakeMemcached() {
  const items = new Map<string, { val: Buffer; cas: Buffer; untilMs: number }>()
  let writes = 0
  function respond(key: string, request: Buffer) {
    if ((items.get(key)?.untilMs ?? 0) <= performance.now()) items.delete(key)
    const item = items.get(key)
    if (request[1] === 0) return { header: { status: item ? 0 : 1, cas: item?.cas }, val: item?.val }
    if (request[1] === 2 ? item : !item?.cas.equals(request.subarray(16, 24)))
      return { header: { status: item ? 2 : 1 } }
    items.set(key, {
      val: request.subarray(32 + request.readUInt16BE(2)),
      cas: Buffer.alloc(8, ++writes),
      untilMs: performance.now() + 1000 * request.readUInt32BE(28),
    })
    return { header: { status: 0 } }
  }
  const perform = vi
    .spyOn(Client.prototype, 'perform')
    .mockImplementation((key, request, _, done) => done?.(null, respond(key, request)))
  onTestFinished(() => perform.mockRestore())
  return { items, perform }
}

testLaws({ cache }, fakeMemcached)

test.each([
  [1500, 3000],
  [1e12, 30 * 86_400_000],
])(
  'an expiry of %i ms is sent as %i ms',
  inVirtualTime(async (_, expireMs, untilMs) => {
    const { items } = fakeMemcached()
    await cache().update('x', () => Uint8Array.of(7), expireMs, deadline)
    expect(items.get('x')?.untilMs).toBe(untilMs)
  }),
)

test(
  'a server that failed is skipped for 200 ms, and then gets a new client',
  inVirtualTime(async ({ pass, wait, now }) => {
    const [{ perform }, engine] = [fakeMemcached(), cache()]
    perform.mockImplementationOnce((_key, _request, _seq, done) => done?.(new Error('reset')))
    expect([await wait(engine.get('x', deadline)), now()]).toEqual([undefined, 0])
    for (const [ms, clients] of [
      [199, 1],
      [1, 2],
    ] as const) {
      await pass(ms)
      await engine.get('x', deadline)
      expect(new Set(perform.mock.contexts).size).toBe(clients)
    }
    await engine.close()
    await engine.get('x', deadline)
    expect(perform).toHaveBeenCalledTimes(2)
  }),
)

test.each([[[]], [['127.0.0.1:0']], [['127.0.0.1:65536']], [['memcached://ann:pw@127.0.0.1:1']]])(
  'the servers %j are refused',
  servers => expect(() => memcached({ servers })).toThrow(errorNaming('argument', 'memcached', '11211')),
)

test.each([
  [0, 1],
  [1, 0],
])(
  'a value that is %i bytes above the limit is stored %i times',
  inVirtualTime(async (_, excess: number, count: number) => {
    const [{ items }, engine] = [fakeMemcached(), cache()]
    await engine.update('x', () => new Uint8Array(engine.valueBytesMax + excess), 1000, deadline)
    expect(items.size).toBe(count)
  }),
)

test(
  'an update sends nothing after its deadline, and starts again if its key has expired meanwhile',
  inVirtualTime(async () => {
    const [{ items, perform }, engine] = [fakeMemcached(), cache()]
    await engine.update('x', () => Uint8Array.of(1), 1000, { deadlineMs: 0 })
    expect(perform).not.toHaveBeenCalled()
    await engine.update('x', () => Uint8Array.of(1), 1000, deadline)
    const change = vi.fn((_?: Uint8Array) => {
      items.clear()
      return Uint8Array.of(2)
    })
    await engine.update('x', change, 1000, deadline)
    expect([change.mock.calls, await engine.get('x', deadline)]).toEqual([
      [[Uint8Array.of(1)], [undefined]],
      Uint8Array.of(2),
    ])
    expect(new Set(perform.mock.calls.map(([, , seq]) => seq)).size).toBe(perform.mock.calls.length)
  }),
)
