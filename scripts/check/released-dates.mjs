// A released version cannot read dates. It must wait for its update, and must not misread or lose them.
// Part of `node scripts/check/released.mjs`.

import { deepStrictEqual, notStrictEqual, throws } from 'node:assert'
import { deadline, eventually, ok } from './released-support.mjs'

const date = new Date('2030-01-02T03:04:05.006Z')
const briefly = { deadline: '300ms' }
/** Enough to be sent in fragments. */
const rowCount = 3000

const schemaOf = m => ({
  rows: m.eventual(m.lwwMap()),
  here: m.weak(m.presence()),
  due: m.strong(m.register(null)),
  dues: m.strong(m.lwwMap()),
  seen: m.quorum(m.register(null)),
  seens: m.quorum(m.lwwMap()),
  other: m.quorum(m.register(0)),
})

/** Both arguments hold the exports of a version. Throws if a scenario fails. */
export async function checkDates(released, current) {
  for (const scenario of [plainBytes, asMember, farBehind, onDisk, overEngine]) {
    const [stores, refusals] = [[], []]
    const start = async (m, replica, options) => {
      const onRefused = (peer, reason) => refusals.push(`${replica} refuses ${peer}: ${reason}`)
      stores.push(await m.open(schemaOf(m), { replica, onRefused, onError() {}, ...options }))
      return stores.at(-1)
    }
    await scenario(start, released, current).catch(cause => {
      throw new Error(`Dates fail in the scenario ${scenario.name}. ${refusals}`, { cause })
    })
    await Promise.all(stores.map(store => store.close()))
    deepStrictEqual(refusals, [], scenario.name)
  }
}

const waits = store =>
  eventually(() => deepStrictEqual(JSON.stringify(store.status()).includes('"needsUpgrade":true'), true))

/** Resolves to the kind of an outcome, or to `rejected`. */
const kindOf = promise =>
  promise.then(
    ({ kind }) => kind,
    () => 'rejected',
  )

async function plainBytes(_, old, now) {
  const types = [m => m.lwwRegister(null), m => m.openStruct({ at: m.lwwRegister(null) })]
  for (const [i, typeOf] of types.entries()) {
    const type = typeOf(now)
    const [written] = now.change(type, now.replica(type, 'a'), edit => (edit.at ?? edit).set([Uint8Array.of(1), date]))
    throws(() => old.decode(typeOf(old), now.encode(type, written)), { code: ['version', 'upgrade'][i] })
    throws(() => old.fromJson(typeOf(old), now.toJson(type, written)), { name: 'DecodeError' })
  }
}

async function asMember(start, old, now) {
  const [hub, members, storage] = [now.inProcessHub(), ['a', 'b', 'c'], now.memoryStorage()]
  const member = (m, name, more) => start(m, name, { members, peers: [hub.transport(name)], ...more })
  const [a, b, c] = [await member(now, 'a'), await member(now, 'b'), await member(old, 'c', { storage })]
  a.rows.change(rows => rows.set('before', 1))
  await eventually(() => deepStrictEqual(c.rows.value.size, 1))
  a.rows.change(rows => rows.set('at', date))
  a.here.change(here => here.set({ since: date }))
  b.here.change(here => here.set('plain'))
  ok(await a.seen.write(date, deadline))
  for (const name of ['seens', 'dues']) ok(await a[name].change(map => map.set('at', date), deadline))
  ok(await a.due.update(() => date, deadline))
  await waits(c)
  await eventually(() => deepStrictEqual([...c.here.value.values()], ['plain']))
  const attempts = [
    c.due.update(() => 'lost', briefly),
    c.seen.read(briefly),
    ...['seens', 'dues'].map(name => c[name].change(map => map.clear(), briefly)),
  ]
  for (const kind of await Promise.all(attempts.map(kindOf))) notStrictEqual(kind, 'ok')
  ok(await c.other.write(1, deadline))
  deepStrictEqual([...c.rows.value.keys()], ['before'])
  await c.close()
  const updated = await member(now, 'c', { storage })
  await eventually(() => deepStrictEqual(updated.rows.value.get('at'), date))
  for (const name of ['due', 'seen']) deepStrictEqual(ok(await updated[name].read(deadline)), date)
  for (const name of ['seens', 'dues']) deepStrictEqual(ok(await updated[name].read(deadline)).get('at'), date)
}

/** A large state with a date reaches an empty store, and one that is behind. */
async function farBehind(start, old, now) {
  const first = await start(now, 'first')
  first.rows.change(rows => Array.from({ length: rowCount }, (_, i) => rows.set(`row ${i}`, `value ${i}`)))
  const before = first.export({ fieldNames: false })
  first.rows.change(rows => rows.set('row 7', date))
  for (const [m, content] of [[old], [old, before], [now, before]]) {
    const hub = now.inProcessHub()
    const holding = async (of, name, bytes) => {
      const storage = now.memoryStorage()
      const alone = await start(of, name, { storage })
      if (bytes) alone.import(bytes)
      await alone.close()
      return start(of, name, { storage, peers: [hub.transport(name)] })
    }
    const [behind] = [await holding(m, 'a', content), await holding(now, 'b', first.export())]
    if (m === old) await waits(behind)
    else await eventually(() => deepStrictEqual(behind.rows.value.get('row 7'), date))
  }
}

async function onDisk(start, old, now) {
  const storage = now.memoryStorage()
  const first = await start(now, 'a', { storage })
  first.rows.change(rows => rows.set('at', date))
  const exported = first.export()
  await first.close()
  const before = await start(old, 'a', { storage }).catch(error => deepStrictEqual(error.code, 'schema'))
  await before?.close()
  deepStrictEqual((await start(now, 'a', { storage })).rows.value.get('at'), date)
  const importing = await start(old, 'b')
  throws(() => importing.import(exported), { code: 'upgrade' })
}

async function overEngine(start, old, now) {
  const server = now.memoryEngine()
  const on = () => ({ engine: { relay: server.relay(), strong: server.strong() } })
  const [before, writer] = [await start(old, 'old', on()), await start(now, 'new', on())]
  ok(await writer.rows.change(rows => rows.set('at', date)).reached('engine', deadline))
  ok(await writer.due.update(() => date, deadline))
  writer.here.change(here => here.set(date))
  await eventually(() => deepStrictEqual(/newer program/.test(before.status().engines.relay.problem), true))
  notStrictEqual(await kindOf(before.due.update(() => 'lost', briefly)), 'ok')
  deepStrictEqual(before.here.value.size, 0)
  const late = await start(now, 'late', on())
  await eventually(() => deepStrictEqual(late.rows.value.get('at'), date))
  deepStrictEqual(ok(await late.due.read(deadline)), date)
}
