// The test servers can be killed, frozen and restarted with their data, and never outlive their parent process.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, test } from 'vitest'
import { askText } from '../../../scripts/servers/ask'
import { startMemcached } from '../../../scripts/servers/memcached'
import { startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'

const isHere = haveServers('memcached')
const answers = (port: number) =>
  askText(port, 'version').then(
    text => text.startsWith('VERSION'),
    () => false,
  )

test.skipIf(!isHere)('a killed server is unreachable, and restarts at the same address', async () => {
  const { nodes, stop } = await startMemcached(2)
  const [one, other] = nodes as [(typeof nodes)[number], (typeof nodes)[number]]
  await one.kill()
  expect([one.isRunning(), await answers(one.port), await answers(other.port)]).toEqual([false, false, true])
  await one.start()
  expect(await answers(one.port)).toBe(true)
  await stop()
  expect([await answers(one.port), await answers(other.port)]).toEqual([false, false])
})

test.skipIf(!isHere)('a server exits when its parent process is killed', async () => {
  const program = `
    import { importTs } from './scripts/run-ts.mjs'
    const { startMemcached } = await importTs('scripts/servers/memcached.ts')
    console.log((await startMemcached()).nodes[0].port)
  `
  const starter = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const [port] = (await once(starter.stdout, 'data')).map(Number)
  expect(await answers(port!)).toBe(true)
  starter.kill('SIGKILL')
  await expect.poll(() => answers(port!)).toBe(false)
})

test.each(['ends the connection', 'says nothing'])('a server that %s has not answered', async how => {
  const server = createServer(socket => (how === 'says nothing' ? socket.resume() : socket.end()))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  expect(await answers((server.address() as AddressInfo).port)).toBe(false)
  server.close()
})

test.skipIf(!haveServers('postgres'))('PostgreSQL starts, also for root, and stops', async () => {
  const { nodes, url, stop } = await startPostgres()
  expect(url).toBe(`postgres://postgres@${nodes[0]?.address}/postgres`)
  await stop()
  expect(nodes[0]?.isRunning()).toBe(false)
})
