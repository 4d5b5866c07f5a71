// Runs stores of a released version together with those of dist/, over connections and over an engine. Part of
// `node scripts/check/released.mjs`.

import { deepStrictEqual, match, rejects } from 'node:assert'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { build } from 'esbuild'
import { checkCopies } from './released-copies.mjs'
import { checkDates } from './released-dates.mjs'
import { checkDowngrade } from './released-downgrade.mjs'
import { checkServers, serverEntries } from './released-servers.mjs'
import { deadline, eventually, ok } from './released-support.mjs'
import { checkTransfers, socketEntries } from './released-transfers.mjs'
import { checkUpdates } from './released-updates.mjs'

const commonEntries = [
  'meldkit',
  'meldkit/store',
  'meldkit/engine/memory',
  'meldkit/storage/memory',
  'meldkit/transport/in-process',
]
const trimming = { stream: { gatherMs: 0, snapshotMessages: 4 } }
const opened = []

/** Bundles entry points of the version whose src/ and tsconfig.json are in `folder`, and returns their exports. */
async function libraryIn(folder, entries) {
  const outfile = join(folder, 'library.mjs')
  const stdin = { contents: entries.map(entry => `export * from '${entry}'`).join('\n'), resolveDir: folder }
  await build({
    stdin,
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    external: ['ws'],
    tsconfig: join(folder, 'tsconfig.json'),
  })
  return import(pathToFileURL(outfile))
}

/** `paths` has the version's entry points. Throws if a scenario fails. */
export async function checkMix(folder, paths) {
  const isFirst = paths['meldkit/rooms'] === undefined
  // Releases before 0.2 cannot read dates, and their servers cannot accept the changes of today's clients.
  const isEarly = paths['meldkit/rows'] === undefined
  const entries = [...commonEntries, ...(isFirst ? socketEntries : serverEntries)]
  const released = await libraryIn(folder, entries)
  const current = Object.assign({}, ...(await Promise.all(entries.map(entry => import(entry)))))
  await checkCopies(released)
  const [old, same, wider] = [program(released), program(current), program(current, unwritten(current))]
  // Connections within a process do not keep it alive.
  const alive = setInterval(() => {}, 1000)
  const run = async (scenario, ...programs) => {
    await scenario(current, ...programs)
    await Promise.all(opened.splice(0).map(store => store.close()))
  }
  for (const now of [same, wider]) {
    for (const scenario of [asMembers, overEngine]) {
      await run(scenario, old, now)
      await run(scenario, now, old)
    }
    await run(asClients, now, old)
    await run(isEarly ? beforeServer : asClients, old, now)
  }
  await run(initialInOldClient, old)
  await run(weakThroughServer, old)
  await run(weakUnderReadRule, old)
  await run(catchingUp, released)
  if (isEarly) await checkDates(released, current)
  // Only the first release cannot read records with new fields, and has no rooms and no rules.
  if (isFirst) await run(streamWithNewRecords, old)
  else {
    await checkServers(released, current)
    await checkUpdates(released, current, isEarly)
  }
  if (!isEarly) {
    await checkServers(current, released)
    await checkDowngrade(released, current)
  }
  await Promise.all([checkTransfers(released, current), isEarly || checkTransfers(current, released)])
  clearInterval(alive)
}

const unwritten = m => ({
  extra: m.eventual(m.orMap(m.struct({ n: m.pnCounter() }))),
  extraCausal: m.causal(m.text()),
  extraWeak: m.weak(m.presence()),
  extraStrong: m.strong(m.register(0)),
})

const start = (m, schema) => async (replica, options) => {
  const onRefused = (peer, reason) => {
    console.error(`${replica} refuses ${peer}: ${reason}`)
    process.exitCode = 1
  }
  const store = await m.open(schema, { replica, onRefused, ...options })
  opened.push(store)
  return store
}

/** Returns a function that opens a store with records under every guarantee. */
function program(m, more) {
  const record = m.struct({ title: m.lwwRegister(''), votes: m.pnCounter() })
  const records = m.orMap(record)
  return start(m, {
    map: m.eventual(records),
    list: m.causal(m.list(record)),
    tree: m.eventual(m.tree(record)),
    mine: m.session(records),
    recent: m.bounded(records, { staleness: '1s' }),
    here: m.weak(m.presence()),
    agreed: m.strong(records),
    voted: m.quorum(records),
    ...more,
  })
}

const vote = records => void records.at('a').votes.increment()

/** Each store changes every field. Then all of them, and the stores that `openLate` returns, must show all changes. */
async function exchange(stores, agreed, openLate = () => []) {
  for (const store of stores) {
    for (const name of ['map', 'mine', 'recent']) await store[name].change(vote)
    store.list.change(list => list.push().votes.increment())
    store.tree.change(tree => tree.at(tree.create(null)).votes.increment())
    store.here.change(here => here.set(1))
    for (const name of agreed) ok(await store[name].change(vote, deadline))
  }
  const { length } = stores
  for (const store of [...stores, ...(await openLate())])
    await eventually(async () => {
      const maps = [store.map.value, ok(await store.mine.read(deadline)).value, ok(await store.recent.fresh(deadline))]
      for (const name of agreed) maps.push(ok(await store[name].read(deadline)))
      for (const map of maps) deepStrictEqual(map.get('a').votes, length)
      for (const name of ['list', 'tree'])
        deepStrictEqual(JSON.stringify(store[name].value).match(/"votes":1/g).length, length)
      deepStrictEqual(store.here.value.size, length)
    })
}

async function asMembers(m, most, one) {
  const [hub, members] = [m.inProcessHub(), ['a', 'b', 'c']]
  const stores = members.map((name, i) => (i === 0 ? one : most)(name, { members, peers: [hub.transport(name)] }))
  await exchange(await Promise.all(stores), ['agreed', 'voted'])
}

/** A member with a damaged vote catches up from released members, and the released version then opens its storage. */
async function catchingUp(m, released) {
  const [hub, members, storage] = [m.inProcessHub(), ['a', 'b', 'c'], m.memoryStorage()]
  const member = (of, name, options) =>
    start(of, { stock: of.strong(of.register(10)) })(name, { members, peers: [hub.transport(name)], ...options })
  const [first] = [await member(m, 'a', { storage }), await member(released, 'b'), await member(released, 'c')]
  ok(await first.stock.update(() => 4, deadline))
  await eventually(() => deepStrictEqual(storage.records().has('strong/stock'), true))
  await first.close()
  storage.damage('strong/stock')
  const again = await member(m, 'a', { storage })
  deepStrictEqual(Object.keys(again.status().recovering), ['a'])
  await eventually(() => deepStrictEqual(again.status().recovering, {}))
  await again.close()
  const before = await member(released, 'a', { storage })
  deepStrictEqual([before.status().damaged, (await before.stock.read(deadline)).value], [[], 4])
}

/** Returns the options of a server and its clients, which are not connected to each other. */
function star(m, names) {
  const hubs = names.map(() => m.inProcessHub())
  const members = ['server']
  const clients = names.map((name, i) => [name, { members, peers: [hubs[i].transport(name)] }])
  return { server: { members, peers: hubs.map(hub => hub.transport('server')) }, ...Object.fromEntries(clients) }
}

async function asClients(m, serving, other) {
  const { server, a, b, late } = star(m, ['a', 'b', 'late'])
  const stores = [await serving('server', server), await other('a', a), await serving('b', b)]
  await exchange(stores, ['agreed', 'voted'], async () => [await other('late', late)])
}

/**
 * A client that is updated before its server can use strong fields. Its other changes arrive once the server is
 * updated.
 */
async function beforeServer(m, old, now) {
  const [{ server, a, b }, storage] = [star(m, ['a', 'b']), m.memoryStorage()]
  const before = await old('server', { ...server, storage })
  const clients = [await now('a', a), await old('b', b)]
  const receipt = clients[0].map.change(map => map.at('early').votes.increment())
  ok(await clients[0].agreed.change(map => map.at('early').votes.increment(), deadline))
  deepStrictEqual([before.map.value.size, clients[0].status().server.pending], [0, 1])
  await before.close()
  const stores = [await now('server', { ...server, storage }), ...clients]
  ok(await receipt.reached('accepted', deadline))
  await exchange(stores, ['agreed', 'voted'])
  for (const store of stores) deepStrictEqual(store.map.value.get('early').votes, 1)
}

/** Writes until the engine has dropped the earlier messages. */
async function trim(store) {
  for (let n = 0; n < 20; n++) {
    ok(await store.map.change(map => map.at('b').votes.increment()).reached('engine', deadline))
    await sleep(2)
  }
}

async function overEngine(m, trimmer, other) {
  const server = m.memoryEngine()
  const on = () => ({ engine: { relay: server.relay(), strong: server.strong(), cache: server.cache() } })
  const stores = [await trimmer('a', { ...on(), ...trimming }), await other('b', on())]
  await exchange(stores, ['agreed'], async () => {
    await trim(stores[0])
    return [await other('late', on())]
  })
  // No guess finds the records of this stream, so their layout must have outlasted the snapshots.
  const narrow = start(m, { map: m.eventual(m.orMap(m.struct({ votes: m.pnCounter() }))) })
  const reader = await narrow('narrow', on())
  await eventually(() => deepStrictEqual(reader.map.value.get('b'), { votes: 20 }))
}

/** The release knows no initial content. It must keep one copy, and keep it deleted. */
async function initialInOldClient(m, old) {
  const { server, a, b, c, late } = star(m, ['a', 'b', 'c', 'late'])
  const record = m.struct({ title: m.lwwRegister(''), votes: m.pnCounter() })
  const now = start(m, { map: m.eventual(m.withInitial(m.orMap(record), { a: { votes: 10 } })) })
  for (const client of [await now('a', a), await now('b', b)]) client.map.change(vote)
  await now('server', server)
  const before = await old('c', c)
  await eventually(() => deepStrictEqual(before.map.value.get('a').votes, 12))
  before.map.change(map => map.clear())
  const fresh = await now('late', late)
  await eventually(() => deepStrictEqual(fresh.map.value.size, 0))
}

async function weakThroughServer(m, old) {
  const { server, a, b } = star(m, ['a', 'b'])
  await start(m, { likes: m.eventual(m.pnCounter()) })('server', server)
  const [writer, reader] = [await old('a', a), await old('b', b)]
  writer.here.change(here => here.set(1))
  await eventually(() => deepStrictEqual(reader.here.value.get('a'), 1))
}

/** The release knows no private entries. They must still disappear and return when only the reader moves. */
async function weakUnderReadRule(m, old) {
  const { server, a, b } = star(m, ['a', 'b'])
  const schema = { here: m.weak(m.presence()) }
  const rules = m.rulesOf(schema, { here: { read: ({ own, other }) => own === other } })
  await start(m, schema)('server', { ...server, rules, authorize: () => true })
  const writer = await old('a', a)
  const reader = await old('b', b)
  writer.here.change(here => here.set(1))
  for (const own of [1, 2, 1, 2, 1]) {
    reader.here.change(here => here.set(own))
    for (const { here } of [reader, writer]) await eventually(() => deepStrictEqual(here.value.size, 3 - own))
  }
}

/** The release cannot read a record with a new field. It must stop at it, and not leave it out of a snapshot. */
async function streamWithNewRecords(m, old) {
  const server = m.memoryEngine()
  const on = () => ({ engine: { relay: server.relay() } })
  const first = await old('old', { ...on(), ...trimming })
  await trim(first)
  await rejects(start(m, { map: m.eventual(m.pnCounter()) })('wrong', on()), { code: 'schema' })
  const record = m.struct({ title: m.lwwRegister(''), votes: m.pnCounter(), note: m.lwwRegister('') })
  const now = start(m, { map: m.eventual(m.orMap(record)) })
  const writer = await now('new', on())
  writer.map.change(map => map.at('b').note.set('kept'))
  await eventually(() => match(first.status().engines.relay.problem, /newer program/))
  await trim(first)
  const late = await now('late', on())
  await eventually(() => deepStrictEqual(late.map.value.get('b'), { title: '', votes: 40, note: 'kept' }))
}
