// The credentials that a fake memcached server receives.

import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { networkInterfaces } from 'node:os'
import { memcached } from 'meldkit/engine/memcached'
import { expect, onTestFinished, test, vi } from 'vitest'

/** Returns all that the server receives for one get. It answers each request with "not found". */
async function received(host: string, before: string, login = {}): Promise<string> {
  let text = ''
  const server = createServer(socket =>
    socket
      .on('error', () => {})
      .on('data', (request: Buffer) => {
        text += request.toString('latin1')
        const reply = Buffer.from([0x81, request[1]!, 0, 0, 0, 0, 0, 1, ...Buffer.alloc(16)])
        request.copy(reply, 12, 12, 16)
        socket.write(reply)
      }),
  )
  await once(server.listen(0, host), 'listening')
  const engine = memcached({ servers: [`${before}:${(server.address() as AddressInfo).port}`], ...login })
  await engine.get('key', { deadlineMs: 10_000 })
  await engine.close()
  server.close()
  return text
}

test('credentials come from the options or the address, never from the environment', async () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  for (const name of ['USERNAME', 'PASSWORD']) vi.stubEnv(`MEMCACHIER_${name}`, 'other')
  for (const login of [{}, { username: 'ann' }])
    expect(await received('127.0.0.1', '127.0.0.1', login)).not.toContain('other')
  expect(await received('127.0.0.1', '127.0.0.1', { username: 'ann', password: 'pw' })).toContain('\0ann\0pw')
  expect(await received('127.0.0.1', 'bob:pw@127.0.0.1')).toContain('\0bob\0pw')
})

const hasIpv6 = Object.values(networkInterfaces()).some(all => all?.some(({ address }) => address === '::1'))

test.skipIf(!hasIpv6)('an IPv6 address is reached', async () => {
  expect(await received('::1', '[::1]')).toContain('key')
})
