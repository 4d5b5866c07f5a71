// Both sides of the limits on options, permissions and imports.

import { bounded, causal, eventual, pnCounter, quorum, register, weak } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, checkToken, issueToken, open } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { engineName } from '../../src/runtime/engine-adapter'
import { checkEngines, checkOptions } from '../../src/runtime/options'
import { quorumLevel } from '../../src/schema/fields/quorum'
import { checkedGrant, checkedRefusal } from '../../src/store/guards/permissions'
import { hasSame, planOf } from '../../src/store/make-plan'
import { closedAfterEach } from './support'

const schema = { likes: eventual(pnCounter()), votes: causal(pnCounter()) }
const grant = (permissions: object) => checkedGrant(permissions, 'authorize returned', planOf(schema))
const text = (length: number) => 'x'.repeat(length)
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const
const run = () => {}

test.each<[string, (given: never) => unknown, unknown, unknown, RegExp]>([
  ['staleness', staleness => bounded(pnCounter(), { staleness }), 1, 0, /at least 1 ms/],
  ['versions', versions => bounded(pnCounter(), { staleness: 5, versions }), 0, -1, /versions/],
  ['serveUpTo', serveUpTo => bounded(pnCounter(), { staleness: 5, serveUpTo }), 5, 4, /serveUpTo/],
  ['expire', expire => weak(register(0), { gather: 5, expire }), 6, 5, /longer than gather/],
  ['writersMax', writersMax => weak(register(0), { writersMax }), 1, 0, /writersMax/],
  ['a quorum size', read => quorum(register(0), { read }), 1, 0, /positive integer/],
  ['the options', checkOptions, {}, null, /expected options/],
  ['the schema', planOf, {}, null, /fields by name/],
  ['replica', replica => checkOptions({ replica }), text(100), text(101), /1 to 100/],
  ['members', members => checkOptions({ members }), ['a'], 'a', /array of names/],
  [
    'the number of members',
    length => checkOptions({ members: Array.from({ length }, (_, i) => `${i}`) }),
    64,
    65,
    /64/,
  ],
  ['the length of a user id', user => checkOptions({ user }), text(4096), text(4097), /1 to 4096/],
  ['an empty user id', user => checkOptions({ user }), 'a', '', /1 to 4096/],
  ['the type of a user id', user => checkOptions({ user }), undefined, ['a'], /1 to 4096/],
  ['keepRows', keepRows => checkOptions({ keepRows }), '1s', 'soon', /keepRows/],
  ['storage', storage => checkOptions({ storage }), memoryStorage(), memoryStorage, /memoryStorage\(/],
  ['an engine', capability => checkEngines({ engine: { cache: { capability } as never } }), 'cache', 'relay', /cache/],
  ['onRejected', onRejected => checkOptions({ onRejected }), null, true, /must be a function/],
  ['rules', rules => checkOptions({ rules }), undefined, {}, /rulesOf/],
  ['actions', actions => checkOptions({ actions }), undefined, {}, /actionsOf/],
  ['peers', peers => checkOptions({ peers }), [], [{}], /array of transports/],
  ['an engine key', store => engineName(store, 'stream'), text(193), text(194), /at most 190 bytes/],
  ['the size of a user', user => grant({ user }), text(4094), text(4095), /4096 bytes/],
  ['the content of a user', user => grant({ user }), [0], [new Date(0)], /Date/],
  ['permitted actions', actions => grant({ actions }), ['buy'], [1], /array of names/],
  ['the reason of a refusal', refuse => checkedRefusal({ refuse }), 'no', '', /A refusal/],
  ['retry of a refusal', retry => checkedRefusal({ refuse: 'no', retry }), false, 0, /A refusal/],
  ['the keys of a refusal', checkedRefusal, { refuse: 'no' }, { refuse: 'no', write: true }, /A refusal/],
  ['the function of an action', given => action(anything, given), run, {}, /expected a function/],
  ['the schema of actions', actionsOf, schema, null, /expected a schema/],
  ['the table of actions', actionsOf(schema), {}, [], /by name/],
  ['an action', buy => actionsOf(schema)({ buy }), action(anything, run), { run }, /must come from action/],
])('validates %s', (_, check, valid, invalid, cause) => {
  check(valid as never)
  expect(() => check(invalid as never)).toThrow(cause)
})

test('a refusal allows retries by default', () => {
  expect(checkedRefusal({ refuse: 'no' })).toEqual({ refuse: 'no', retry: true })
})

test.each([
  [4, 3, "read: 'all'"],
  [3, 4, "write: 'all'"],
  [1, 2, 'read: 2 or write: 3'],
])('quorums of %i and %i among three members get the advice %s', (read, write, advice) => {
  expect(quorumLevel(quorum(register(0), { read, write }), ['a', 'b', 'c']).missing).toContain(advice)
})

test('settings are the same only with the same keys and values', () => {
  const others = [{ a: undefined }, { a: 1 }, { b: undefined }, { a: undefined, b: 1 }]
  expect(others.map(other => hasSame({ a: undefined }, other))).toEqual([true, false, false, false])
})

test('a token allows for five seconds of clock skew, and has a limited size and one issuer', async () => {
  const [secret, options] = [text(32), { name: 'ann', expiresIn: 1000 }]
  const hello = { name: 'ann', credentials: await issueToken(secret, options, 10_000) }
  expect(await checkToken(secret, hello, undefined, 5000)).toBe(true)
  expect(await checkToken(secret, hello, undefined, 4999)).toMatch(/not valid yet/)
  expect(await checkToken(secret, { ...hello, credentials: text(4096) })).toMatch(/not a JSON Web Token/)
  await expect(issueToken(secret, { ...options, claims: { bio: text(4096) } })).rejects.toThrow(/at most 4096/)
  await expect(issueToken(secret, { ...options, issuer: ['a'] as never })).rejects.toThrow(/one issuer/)
  await expect(issueToken(secret, { ...options, audience: [] })).rejects.toThrow(/not empty/)
})

const opened = closedAfterEach()
async function start() {
  const store = await open(schema)
  opened.push(store)
  return store
}

test.each([
  ['a string', 'MX', 'malformed', 0],
  ['a short header', Uint8Array.of(77, 88, 1, 0, 0, 0), 'truncated', 6],
  ['another format', Uint8Array.of(77, 0, 1, 0, 0, 0, 0), 'malformed', 1],
  ['version 0', Uint8Array.of(77, 88, 0, 0, 0, 0, 0), 'version', 2],
  ['version 4', Uint8Array.of(77, 88, 4, 0, 0, 0, 0), 'version', 2],
  ['a missing first part', Uint8Array.of(77, 88, 1, 0, 0, 0, 1), 'truncated', 3],
  ['a missing second part', Uint8Array.of(77, 88, 2, 0, 0, 0, 0, 0, 0, 0, 1), 'truncated', 7],
])('import refuses %s', async (_, bytes, code, offset) => {
  const store = await start()
  expect(() => store.import(bytes as Uint8Array)).toThrow(expect.objectContaining({ code, offset }))
})

test('a backup refuses a locked or damaged storage, and releases it', async () => {
  const [store, close] = [await start(), vi.fn()]
  const backUp = (session: object) => store.backup({ ...memoryStorage(), open: async () => session as never })
  await expect(backUp({ kind: 'waiting' })).rejects.toMatchObject({ code: 'locked' })
  await expect(backUp({ records: new Map(), damaged: ['a'], close })).rejects.toThrow(/not empty/)
  expect(close).toHaveBeenCalledOnce()
})
