// The etcd engine on a fake gRPC layer, in virtual time. test/system/servers has the tests on real servers.

import { AuthClient, Etcd3 } from 'etcd3'
import { ok } from 'meldkit'
import { type EtcdOptions, etcd } from 'meldkit/engine/etcd'
import { expect, onTestFinished, test, vi } from 'vitest'
import { errorNaming } from '../../support/naming'
import { gapsOf, inVirtualTime } from '../../support/virtual-time'
import { deadline, entry, outcome } from './support'

const hosts = ['127.0.0.1:1', '127.0.0.1:2']
const success = { succeeded: true, header: { revision: '9' }, responses: [] }
const unsent = '14 UNAVAILABLE: No connection established'
const full = 'etcdserver: mvcc: database space exceeded'

/** Answers requests with `replies`, and then with success. A string is an error, and null is silence. */
function scripted(replies: (string | object | null)[], options: Partial<EtcdOptions> = {}) {
  const sent: { server: number; token: unknown; atMs: number; request: unknown }[] = []
  const pool = Object.getPrototypeOf(Reflect.get(new Etcd3({ hosts }), 'pool'))
  const connection = vi.spyOn(pool, 'withConnection').mockImplementation(async function (this: unknown, _, use) {
    const server = hosts.indexOf(Object(this).options.hosts[0])
    function call(request: unknown, metadata: Map<string, string>, _: unknown, done: (...result: unknown[]) => void) {
      sent.push({ server, token: metadata.get('token'), atMs: performance.now(), request })
      const [reply = success] = replies.splice(0, 1)
      if (reply) done(typeof reply === 'string' ? new Error(reply) : null, reply)
    }
    return Object(use)({ client: { txn: call, range: call }, metadata: new Map() })
  })
  let logins = 0
  const login = vi
    .spyOn(AuthClient.prototype, 'authenticate')
    .mockImplementation(async () => ({ token: `t${++logins}` }) as never)
  const engine = etcd({ hosts, ...options })
  onTestFinished(async () => {
    await engine.close()
    for (const spy of [connection, login]) spy.mockRestore()
  })
  return {
    engine,
    sent,
    login,
    read: () => engine.read(['x'], deadline),
    write: (deadlineMs = 1000) => engine.compareAndSet([entry(3, 7)], { deadlineMs }),
  }
}

test('one transaction compares revisions, writes and deletes', async () => {
  const found = { response_range: { kvs: [{ value: Buffer.of(7), mod_revision: '9' }] } }
  const { engine, sent, read, write } = scripted([
    success,
    { ...success, succeeded: false },
    { ...success, responses: [found] },
  ])
  expect(await engine.compareAndSet([entry(3, 7), entry(4, undefined, 'y')], deadline)).toEqual(
    ok({ kind: 'swapped', entries: [entry(9, 7), entry(0, undefined, 'y')] }),
  )
  expect(sent[0]?.request).toMatchObject({
    compare: [{ mod_revision: '3' }, { mod_revision: '4' }],
    success: [{ request_put: { value: Buffer.of(7) } }, { request_delete_range: { key: Buffer.from('y') } }],
  })
  expect([await write(), await read(), engine.isTransactional]).toEqual([
    ok({ kind: 'changed' }),
    ok([entry(9, 7)]),
    true,
  ])
})

test.each([
  ['write', unsent, 'ok', [0, 1]],
  ['write', 'etcdserver: leader changed', 'unknown', [0]],
  ['write', 'etcdserver: permission denied', 'failed', [0]],
  ['write', null, 'unknown', [0]],
  ['read', 'etcdserver: leader changed', 'ok', [0, 1]],
  ['read', full, 'failed', [0]],
  ['read', null, 'ok', [0, 1]],
] as const)(
  'a %s with the reply %s is %s',
  inVirtualTime(async ({ wait }, call, reply, kind, servers) => {
    const cluster = scripted([reply])
    expect(await wait<unknown>(cluster[call]())).toMatchObject({ kind })
    expect(cluster.sent.map(({ server }) => server)).toEqual(servers)
  }),
)

test(
  'all servers are tried four times with growing pauses, and the reason of a server is kept',
  inVirtualTime(async ({ wait }) => {
    const { sent, read, write, engine } = scripted(['etcdserver: no leader', ...Array(9).fill(unsent)])
    expect(await wait(read())).toEqual(outcome('failed', 'no leader'))
    expect(gapsOf(sent.map(({ atMs }) => atMs))).toEqual([0, 40, 0, 80, 0, 160, 0])
    expect([await wait(write(10)), sent.length]).toEqual([outcome('failed', 'No connection'), 9])
    expect(await write(0)).toEqual(outcome('failed', 'deadline'))
    await engine.close()
    expect(await write()).toEqual(outcome('failed', 'closed'))
  }),
)

test(
  'a login is repeated only after a failure or a stale token',
  inVirtualTime(async ({ wait }) => {
    const { sent, login, write } = scripted([unsent, 'etcdserver: invalid auth token'], {
      hosts: hosts.slice(0, 1),
      auth: { username: 'ann', password: 'test' },
    })
    login.mockRejectedValueOnce(new Error('unavailable'))
    expect([await wait(write()), await wait(write())]).toMatchObject([{ kind: 'ok' }, { kind: 'ok' }])
    expect(sent.map(({ token }) => token)).toEqual(['t1', 't1', 't2', 't2'])
  }),
)

test.each([
  ['3', 'failed'],
  ['4', 'unknown'],
])(
  'a write over the quota that leaves revision %s is %s, and short retries then fail unsent',
  inVirtualTime(async ({ pass }, revision, kind) => {
    const replies = [full, { kvs: [{ mod_revision: revision }] }]
    const { write } = scripted([...replies, success, success, ...replies])
    expect([await write(), await write(499)]).toEqual([outcome(kind, full), outcome('failed', full)])
    expect([await write(500), await write(499), await write()]).toMatchObject([
      { kind: 'ok' },
      { kind: 'ok' },
      { kind },
    ])
    await pass(2000)
    expect(await write(499)).toMatchObject({ kind: 'ok' })
  }),
)

const auth = { username: 'ann', password: 'test' }

test.each([
  [[], 'empty'],
  [[hosts[0]!, 'ann:test@127.0.0.1:2'], 'auth'],
])('the hosts %j are refused', (hosts, fact) => {
  expect(() => etcd({ hosts })).toThrow(errorNaming('argument', fact))
})

test.each([
  ['read', 2, 500],
  ['read', 1, 1000],
  ['write', 2, 1000],
] as const)(
  'a %s on %i servers waits %i ms for a silent one',
  inVirtualTime(async ({ wait, now }, call: 'read' | 'write', count: number, ms: number) => {
    await wait<unknown>(scripted([null], { hosts: hosts.slice(0, count) })[call]())
    expect(now()).toBeCloseTo(ms, -1)
  }),
)

test(
  'calls that fail together move on by one server, and one with little time is still sent',
  inVirtualTime(async ({ wait }) => {
    const { write, sent, login } = scripted([unsent, unsent])
    expect(await wait(Promise.all([write(), write()]))).toMatchObject([{ kind: 'ok' }, { kind: 'ok' }])
    await write(1)
    expect([sent.map(({ server }) => server), sent[0]?.token, login.mock.calls]).toEqual([
      [0, 0, 1, 1, 1],
      undefined,
      [],
    ])
  }),
)

test(
  'the last reason of a server is reported, and a stale token without a login is a refusal',
  inVirtualTime(async ({ wait }) => {
    const replies = ['etcdserver: no leader', 'etcdserver: too many requests', ...Array(6).fill(unsent)]
    const { read, write } = scripted([...replies, 'etcdserver: invalid auth token'])
    expect(await wait(read())).toEqual(outcome('failed', 'too many requests'))
    expect(await wait(write())).toEqual(outcome('failed', 'invalid auth token'))
  }),
)

test(
  'calls that share a stale token log in again once, on the same server',
  inVirtualTime(async ({ wait }) => {
    const { write, sent } = scripted(Array(2).fill('etcdserver: revision of auth store is old'), { auth })
    await wait(Promise.all([write(), write()]))
    expect(sent.map(({ server, token }) => `${server} ${token}`)).toEqual(['0 t1', '0 t1', '0 t2', '0 t2'])
  }),
)

test(
  'a server without authentication is asked for a login once',
  inVirtualTime(async ({ wait }) => {
    const { write, sent, login } = scripted([], { auth })
    login.mockRejectedValue(new Error('etcdserver: authentication is not enabled'))
    for (const _ of [1, 2]) await wait(write())
    expect([sent.map(({ token }) => token), login.mock.calls.length]).toEqual([[undefined, undefined], 1])
  }),
)

test.each([
  [100, 1000],
  [6000, 3000],
  [60_000, 5000],
])(
  'a hung login of a call with %i ms has a deadline of %i ms, and leaves time for another server',
  inVirtualTime(async ({ wait }, callMs: number, loginMs: number) => {
    const { write, sent, login } = scripted([], { auth })
    const wall = vi.spyOn(Date, 'now').mockReturnValue(7)
    onTestFinished(() => wall.mockRestore())
    login.mockReturnValueOnce(new Promise(() => {}))
    await wait(write(callMs))
    expect(login.mock.calls[0]).toEqual([{ name: 'ann', password: 'test' }, { deadline: 7 + loginMs }])
    expect(sent).toMatchObject([{ server: 1, atMs: callMs / 2 }])
  }),
)

test('closing closes the client of each server', async () => {
  const close = vi.spyOn(Etcd3.prototype, 'close')
  onTestFinished(() => close.mockRestore())
  await etcd({ hosts }).close()
  expect(close).toHaveBeenCalledTimes(2)
})
