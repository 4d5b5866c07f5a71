// A single etcd server that is full, or that asks for a login.

import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Etcd3 } from 'etcd3'
import { etcd } from 'meldkit/engine/etcd'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startEtcd } from '../../../scripts/servers/etcd'
import { haveServers } from '../../../scripts/servers/programs'

const deadline = { deadlineMs: 30_000 }
const auth = { username: 'root', password: 'secret' }
const put = (key: string, size = 1) => [{ key, revision: '0', value: new Uint8Array(size) }]

async function start(flags: Record<string, string>) {
  const cluster = await startEtcd({ size: 1, flags: { 'bcrypt-cost': '4', ...flags } })
  const node = cluster.nodes[0]!
  const admin = new Etcd3({ hosts: node.address })
  onTestFinished(() => {
    admin.close()
    return cluster.stop()
  })
  return { node, admin }
}

function engineAt(host: string, options = {}) {
  const engine = etcd({ hosts: [host], ...options })
  onTestFinished(() => engine.close())
  return engine
}

async function enableAuth({ auth: calls }: Etcd3): Promise<void> {
  await calls.userAdd({ name: auth.username, password: auth.password })
  await calls.roleAdd({ name: 'root' })
  await calls.userGrantRole({ user: auth.username, role: 'root' })
  await calls.authEnable()
}

function jwtFlags() {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-jwt-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  writeFileSync(join(folder, 'key'), privateKey.export({ type: 'sec1', format: 'pem' }))
  return { 'auth-token': `jwt,priv-key=${join(folder, 'key')},sign-method=ES256,ttl=1h` }
}

describe.skipIf(!haveServers('etcd'))('etcd', () => {
  test('a JWT is renewed after users change, for writes, reads and watches', async () => {
    const { node, admin } = await start(jwtFlags())
    await enableAuth(admin)
    const [writer, watcher] = [engineAt(node.address, { auth }), engineAt(node.address, { auth })]
    expect(await writer.compareAndSet(put('a'), deadline)).toMatchObject({ kind: 'ok' })
    expect(await watcher.read(['a'], deadline)).toMatchObject({ kind: 'ok' })
    const root = new Etcd3({ hosts: node.address, auth })
    await root.auth.userAdd({ name: 'other', password: 'other' }).finally(() => root.close())
    const changed: string[] = []
    await watcher.watch(['b'], ({ key }) => changed.push(key))
    expect(await writer.compareAndSet(put('b'), deadline)).toMatchObject({ value: { kind: 'swapped' } })
    await expect.poll(() => changed).toEqual(['b'])
  })

  test('a login that gets no answer fails a write, and the next one uses a new connection', async () => {
    const { node, admin } = await start({})
    await enableAuth(admin)
    let count = 0
    const proxy = createServer(socket => {
      socket.on('error', () => {})
      if (++count === 1) socket.resume()
      else socket.pipe(connect(node.port, '127.0.0.1').on('error', () => {})).pipe(socket)
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void proxy.close())
    const engine = engineAt(`127.0.0.1:${(proxy.address() as AddressInfo).port}`, { auth })
    expect(await engine.compareAndSet(put('a'), { deadlineMs: 100 })).toMatchObject({ kind: 'failed' })
    expect(await engine.compareAndSet(put('a'), deadline)).toMatchObject({ value: { kind: 'swapped' } })

    // A restart forgets simple tokens.
    const direct = engineAt(node.address, { auth })
    await direct.read(['a'], deadline)
    await node.kill()
    await node.start()
    await expect.poll(() => direct.read(['a'], deadline)).toMatchObject({ kind: 'ok' })
    const wrong = engineAt(node.address, { auth: { ...auth, password: 'wrong' } })
    const refused = { kind: 'failed', reason: expect.stringContaining('authentication failed') }
    expect(await wrong.compareAndSet(put('b'), deadline)).toEqual(refused)
  })

  test('a full server fails exactly the writes that it did not apply', async () => {
    const { node, admin } = await start({ 'quota-backend-bytes': '1000000', 'backend-batch-limit': '1' })
    const engine = engineAt(node.address)
    // Concurrent writes pass the first check of the quota together, and some are applied with an error.
    const keys = Array.from({ length: 30 }, (_, at) => `key-${at}`)
    const outcomes = await Promise.all(keys.map(key => engine.compareAndSet(put(key, 100_000), deadline)))
    const stored = await admin.getAll().keys()
    expect(keys.filter((_, at) => outcomes[at]?.kind !== 'failed').sort()).toEqual(stored)
    const full = { kind: 'failed', reason: expect.stringContaining('database space exceeded') }
    expect(await engine.compareAndSet(put('last', 1_000_000), deadline)).toEqual(full)
    // The last retry of a store has almost no time left.
    expect(await engine.compareAndSet(put('last'), { deadlineMs: 0.5 })).toEqual(full)
  })
})
