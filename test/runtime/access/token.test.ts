// Tokens that prove a replica name: standard ones, those from `issueToken`, and invalid ones.

import { createHmac } from 'node:crypto'
import { addWinsSet, eventual } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { type CheckTokenOptions, checkToken, issueToken, open, type TokenClaims } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { expect, test } from 'vitest'
import { until } from '../../adapters/transport/support'
import { slow } from '../../support/depth'
import { naming } from '../../support/naming'

const secret = 'a secret of 32 random characters'
const nowMs = 1_800_000_000_000
const now = nowMs / 1000
const base64 = (value: unknown) =>
  Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)).toString('base64url')
/** A token as another backend makes it. */
const tokenOf = (claims: unknown, header: unknown = { alg: 'HS256' }, key: string | Buffer = secret) => {
  const content = `${base64(header)}.${base64(claims)}`
  return `${content}.${createHmac('sha256', key).update(content).digest('base64url')}`
}
const good = { sub: 'ann', exp: now + 60 }
const check = (credentials: string, name = 'ann', at = nowMs) =>
  checkToken(secret, { name, credentials }, undefined, at)

// RFC 7515, A.1: line breaks within its header and claims, and a key of 64 bytes.
const rfcKey = Buffer.from(
  'AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow',
  'base64url',
)
const rfcToken =
  'eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9' +
  'leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk'

test('the example of RFC 7515 is signed, and names no store', async () => {
  const at = (seconds: number, key: Uint8Array = rfcKey) =>
    checkToken(key, { name: 'joe', credentials: rfcToken }, undefined, seconds * 1000)
  expect(await at(1300819379)).toContain('(sub)')
  expect(await at(1300819380)).toContain('expired')
  expect(await at(0, rfcKey.subarray(1))).toMatch(naming('not signed', 'secret'))
  const [header, claims] = rfcToken.split('.').map(part => Buffer.from(part, 'base64url').toString())
  expect(tokenOf(claims, header, rfcKey)).toBe(rfcToken)
})

test('a token of a backend lets in the store with its name, and its further tabs', async () => {
  const token = tokenOf({ ...good, iat: now + 1, nbf: now - 0.5 })
  expect(await check(token)).toBe(true)
  expect(await check(token, 'ann~1z141z3')).toBe(true)
  for (const name of ['bob', 'Ann', 'ann ', 'ann~', 'ann~1z141z3a', 'ann~x~y', 'ann~X', 'ann:phone', 'an', 'ann\n'])
    expect(await check(token, name), name).toBe('the token is for another replica name')
})

test('an issued token is accepted with its claims until it expires', async () => {
  const claims = { role: 'editor', sub: 'root', exp: 9e9, __proto__: null }
  const token = await issueToken(secret, { name: 'zoë:phone', expiresIn: '1m', claims }, nowMs)
  expect(
    createHmac('sha256', secret)
      .update(token.replace(/\.[^.]*$/, ''))
      .digest('base64url'),
  ).toBe(token.split('.')[2])
  const admit = ({ role, sub, exp }: { role?: unknown; sub: string; exp: number }) => ({
    write: [`${role} ${sub} ${exp}`],
  })
  const at = (ms: number) => checkToken(secret, { name: 'zoë:phone', credentials: token }, admit, ms)
  expect(await at(nowMs + 59_999)).toEqual({ write: [`editor zoë:phone ${now + 60}`] })
  expect(await at(nowMs + 60_000)).toContain('expired')
  expect(await at(nowMs - 60_000)).toContain('not valid yet')
})

test.each<[string, string, string]>([
  ['no token', '', 'there is no token in the credentials'],
  ['a long one', 'x'.repeat(4097), 'the token has more than 4096 characters'],
  ['text', 'secret', 'the token is not a JSON Web Token'],
  ['two parts', tokenOf(good).replace(/\.[^.]*$/, ''), 'the token is not a JSON Web Token'],
  ['five parts', `${tokenOf(good)}.a.b`, 'the token is not a JSON Web Token'],
  ['padding', `${tokenOf(good)}=`, 'the token is not a JSON Web Token'],
  ['a header that is a list', tokenOf(good, ['HS256']), 'the token is not a JSON Web Token'],
  ['claims that are text', tokenOf('"ann"'), 'the token is not a JSON Web Token'],
  ['no signature', `${base64({ alg: 'none' })}.${base64(good)}.`, 'the token is not signed with HS256'],
  [
    'an empty signature',
    `${base64({ alg: 'HS256' })}.${base64(good)}.`,
    'the token is not signed with the secret of this server',
  ],
  ['another spelling', tokenOf(good, { alg: 'hs256' }), 'the token is not signed with HS256'],
  ['a public key', tokenOf(good, { alg: 'RS256' }), 'the token is not signed with HS256'],
  ['extensions', tokenOf(good, { alg: 'HS256', crit: ['b64'], b64: false }), 'the token is not signed with HS256'],
  ['another secret', tokenOf(good, undefined, `${secret}.`), 'the token is not signed with the secret of this server'],
  ['no expiry time', tokenOf({ sub: 'ann' }), 'the token has no expiry time (exp)'],
  ['an infinite expiry time', tokenOf('{"sub":"ann","exp":1e999}'), 'the token has no expiry time (exp)'],
  ['an expiry time as a string', tokenOf({ ...good, exp: '9999999999' }), 'the token has no expiry time (exp)'],
  ['an expiry time that is now', tokenOf({ ...good, exp: now }), 'the token has expired'],
  ['a start time in the future', tokenOf({ ...good, nbf: now + 30 }), 'the token is not valid yet'],
  ['an issue time in the future', tokenOf({ ...good, iat: now + 30 }), 'the token is not valid yet'],
  ['a start time as a string', tokenOf({ ...good, nbf: 'now' }), 'the token is not valid yet'],
  ['no name', tokenOf({ exp: good.exp }), 'the token has no replica name (sub)'],
  ['names', tokenOf({ ...good, sub: ['ann'] }), 'the token has no replica name (sub)'],
  ['the name of an additional tab', tokenOf({ ...good, sub: 'ann~x' }), 'the token has no replica name (sub)'],
])('refuses %s', async (_, token, reason) => {
  expect(await check(token)).toBe(reason)
})

test('a changed claim is noticed', async () => {
  const [head, , signature] = tokenOf(good).split('.')
  expect(await check(`${head}.${base64({ ...good, sub: 'bob' })}.${signature}`, 'bob')).toMatch('not signed')
})

test('a short secret and invalid names are refused, without revealing them', async () => {
  const short = 'thirty-one characters: too few.'
  for (const weak of [short, '', undefined as never, new Uint8Array(31)]) {
    await expect(issueToken(weak, { name: 'ann', expiresIn: '1h' })).rejects.toThrow(
      /must have at least 32 bytes, got (31|0)/,
    )
    await expect(checkToken(weak, { name: 'ann', credentials: '' })).rejects.not.toThrow(short)
  }
  for (const name of ['', 'a@b', 'ann~x']) await expect(issueToken(secret, { name, expiresIn: 1 })).rejects.toThrow('"')
  const claims = { long: 'x'.repeat(4000) }
  await expect(issueToken(secret, { name: 'ann', expiresIn: 1, claims })).rejects.toThrow('Remove some claims')
})

test(
  'a store connects with a token that it renews, from a second tab, too, and not under another name',
  slow,
  async () => {
    const hub = inProcessHub({ reconnectMs: 2 })
    const schema = { cart: eventual(addWinsSet<string>()) }
    const errors: string[] = []
    const server = await open(schema, {
      replica: 'server',
      peers: [hub.transport('server')],
      authorize: (_, hello) => checkToken(secret, hello),
    })
    const storage = memoryStorage()
    const tokens = [
      () => 'old',
      () => null as never,
      () => {
        throw new Error('offline')
      },
    ]
    const token = await issueToken(secret, { name: 'ann:phone', expiresIn: '1h' })
    const options = {
      onRefused: () => {},
      onError: (error: unknown) => errors.push(String(error)),
      credentials: () => (tokens.shift() ?? (() => token))(),
    }
    const client = (place: string, replica: string, more = {}) =>
      open(schema, { replica, peers: [hub.transport(place)], ...options, ...more })
    const first = await client('first', 'ann:phone', { storage })
    const isConnected = (name: string) => Object.keys(server.status().peers).some(peer => peer.startsWith(name))
    await until('the first tab is let in', () => isConnected('ann:phone'))
    expect(errors).toEqual(['InvariantError: Store: credentials must return a string, got object.', 'Error: offline'])
    const second = await client('second', 'ann:phone', { storage })
    await until('the second tab is let in', () => isConnected('ann:phone~'))
    const refused: string[] = []
    const thief = await client('thief', 'bob', { onRefused: (_: string, reason: string) => refused.push(reason) })
    await until('it is refused', () => refused.some(reason => /another replica name|not authorized/.test(reason)))
    expect(isConnected('bob')).toBe(false)
    for (const store of [first, second, thief, server]) await store.close()
  },
)

const otherAudience = 'the token is not for this audience (aud)'
const otherIssuer = 'the token is not from an accepted issuer (iss)'
const unchecked = 'the token has an audience (aud): pass the option audience to checkToken'
const helloWith = (claims: object) => ({ name: 'ann', credentials: tokenOf({ ...good, ...claims }) })

test.each<[object, CheckTokenOptions, true | string]>([
  [{ aud: 'notes' }, { audience: 'notes' }, true],
  [{ aud: ['mail', 'notes'] }, { audience: 'notes' }, true],
  [{ aud: 'notes' }, { audience: ['mail', 'notes'] }, true],
  ...['note', 'Notes', 'notes mail', ['mail'], [], [['notes']], null, 7, undefined].map(
    (aud): [object, CheckTokenOptions, string] => [{ aud }, { audience: 'notes' }, otherAudience],
  ),
  ...['notes', ['notes'], [], '', null].map((aud): [object, CheckTokenOptions, string] => [{ aud }, {}, unchecked]),
  [{ iss: 'app' }, {}, true],
  [{ iss: 'app' }, { issuer: ['old', 'app'] }, true],
  ...['ap', ['app'], null, undefined].map((iss): [object, CheckTokenOptions, string] => [
    { iss },
    { issuer: 'app' },
    otherIssuer,
  ]),
])('the claims %j with the options %j: %s', async (claims, options, expected) => {
  expect(await checkToken(secret, helloWith(claims), options, nowMs)).toBe(expected)
})

test('a callback that reads aud decides about it, also after an await', async () => {
  const admit = async (claims: TokenClaims) => (await claims.sub) === 'ann' && claims.aud === 'notes'
  expect(await checkToken(secret, helloWith({ aud: 'notes' }), admit, nowMs)).toBe(true)
  expect(await checkToken(secret, helloWith({ aud: 'mail' }), admit, nowMs)).toBe(false)
  expect(await checkToken(secret, helloWith({ aud: 'mail' }), ({ sub }) => ({ user: sub }), nowMs)).toBe(unchecked)
})

test('an issued audience and issuer are checked before the callback, wherever the options stand', async () => {
  const credentials = await issueToken(secret, { name: 'ann', expiresIn: '1m', audience: ['notes'], issuer: 'app' })
  const hello = { name: 'ann', credentials }
  const admit = ({ sub }: TokenClaims) => ({ user: sub })
  const options = { audience: 'notes', issuer: 'app' }
  expect(await checkToken(secret, hello, admit, options)).toEqual({ user: 'ann' })
  expect(await checkToken(secret, hello, { ...options, admit })).toEqual({ user: 'ann' })
  expect(await checkToken(secret, hello, undefined, options)).toBe(true)
  expect(await checkToken(secret, hello, () => expect.unreachable(), { audience: 'mail' })).toBe(otherAudience)
})

test.each([{ audience: '' }, { audience: [] }, { issuer: [7] }, { issuer: null }, { aud: 'notes' }])(
  'the options %j throw',
  async options => {
    await expect(checkToken(secret, helloWith({}), options as never, nowMs)).rejects.toMatchObject({ code: 'argument' })
  },
)
