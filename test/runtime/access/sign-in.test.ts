// The recipe of docs/security.md for sign-in providers, against a JWKS server on loopback.
// @module-tag slow

import { SignJWT, UnsecuredJWT } from 'jose'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { startProvider } from '../../../examples/sign-in/provider'
import { schema, serve } from '../../../examples/sign-in/server'
import { until } from '../../store/support'

async function setUp() {
  const provider = await startProvider()
  const server = await serve(provider.issuer, provider.jwksUrl, 0)
  onTestFinished(async () => void (await Promise.all([server.close(), provider.stop()])))
  const url = `ws://127.0.0.1:${server.address()?.port}/doc`
  /** Opens a client, and waits until it is admitted or refused. */
  async function connect(token: string | Promise<string>, replica = 'ann:phone') {
    const refusals: string[] = []
    const store = await open(schema, {
      replica,
      peers: [webSocket(url, { WebSocket: WebSocket as never, firstMs: 5, mostMs: 50 })],
      credentials: await token,
      onRefused: (_, reason) => void refusals.push(reason),
    })
    onTestFinished(() => store.close())
    const isAdmitted = () => store.status().user !== undefined
    await until(() => isAdmitted() || refusals.length > 0)
    return { store, refusals, isAdmitted }
  }
  return { provider, connect }
}

/** Moves the wall clock ahead, and lets it run. */
function skip(ms: number): void {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + ms, shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers())
}

const ann = { sub: 'ann' }
const inSeconds = (seconds: number): number => Math.floor(Date.now() / 1000) + seconds

test.each(['RS256', 'ES256'])('a token signed with %s admits its user', async algorithm => {
  const { provider, connect } = await setUp()
  const sign = await provider.addKey(algorithm)
  const { store } = await connect(sign(ann))
  expect(store.status().user).toEqual({ id: 'ann' })
  expect(await store.note.change(note => note.insert(0, 'tea')).reached('accepted')).toMatchObject({ kind: 'ok' })
})

test.each([
  ['another audience', { aud: 'mail' }, 'ERR_JWT_CLAIM_VALIDATION_FAILED'],
  ['another issuer', { iss: 'https://other.example/' }, 'ERR_JWT_CLAIM_VALIDATION_FAILED'],
  ['no expiry time', { exp: undefined as never }, 'ERR_JWT_CLAIM_VALIDATION_FAILED'],
  ['an expiry time in the past', { exp: inSeconds(-1) }, 'ERR_JWT_EXPIRED'],
])('a token with %s is refused', async (_, claims, code) => {
  const { provider, connect } = await setUp()
  const sign = await provider.addKey('ES256')
  expect((await connect(sign({ ...ann, ...claims }))).refusals[0]).toContain(code)
})

test('other algorithms are refused, even with a key of the provider', async () => {
  const { provider, connect } = await setUp()
  const claims = { ...ann, iss: provider.issuer, aud: 'notes', exp: inSeconds(60) }
  for (const token of [
    (await provider.addKey('ES384'))(ann),
    new SignJWT(claims).setProtectedHeader({ alg: 'HS256' }).sign(new Uint8Array(32)),
    new UnsecuredJWT(claims).encode(),
  ])
    expect((await connect(token)).refusals[0]).toContain('ERR_JOSE_ALG_NOT_ALLOWED')
})

test("another user's replica name is refused for good", async () => {
  const { provider, connect } = await setUp()
  const sign = await provider.addKey('ES256')
  for (const [sub, name] of [
    ['ann', 'bob:phone'],
    ['ann', 'anna:phone'],
    ['ann:work', 'ann:work:phone'],
  ] as const) {
    const { store, refusals } = await connect(sign({ sub }), name)
    expect([refusals[0], store.status().isRefusedForGood]).toEqual([
      expect.stringContaining('Not your replica name'),
      true,
    ])
  }
})

test('after a key rotation, the new key works within 30 s and the old one stops within 10 minutes', async () => {
  const { provider, connect } = await setUp()
  const oldToken = await (await provider.addKey('ES256'))(ann)
  expect((await connect(oldToken)).isAdmitted()).toBe(true)
  provider.keys.pop()
  const sign = await provider.addKey('ES256')
  const early = await connect(sign({ sub: 'bob' }), 'bob:phone')
  skip(31_000)
  await until(early.isAdmitted)
  skip(601_000)
  expect((await connect(oldToken, 'ann:laptop')).refusals[0]).toContain('ERR_JWKS_NO_MATCHING_KEY')
})

test('a client retries while the provider is down', async () => {
  const { provider, connect } = await setUp()
  const sign = await provider.addKey('ES256')
  await provider.stop()
  const { store, refusals, isAdmitted } = await connect(sign(ann))
  expect([refusals[0], store.status().isRefusedForGood]).toEqual([expect.stringContaining('unreachable'), false])
  await provider.restart()
  await until(isAdmitted)
})
