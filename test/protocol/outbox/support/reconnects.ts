// Reconnects in a room with many past writers. Each scenario throws if it fails, so that mutants can run it too.

import { ok, deepStrictEqual as same } from 'node:assert'
import { type Age, type Client, dayMs, inOldRoom, type OldRoom, type Room, schema, type Traffic } from './old-room'

/** Listing these writers takes 30 KB in each class. */
const twoYears: Age = { writers: 1000, everyMs: 0.75 * dayMs }

const valuesOf = ({ cells, steps }: Room) => [new Map(cells.value), new Map(steps.value)]

function write(store: Room, key: string): void {
  const count = (store.cells.value.get(key) ?? 0) + 1
  store.cells.change(cells => cells.set(key, count))
  store.steps.change(steps => steps.set(key, count))
}

/** Checks that all stores have the same data, with some keys. */
function agree(keys: readonly string[], first: Room, ...others: Room[]): void {
  for (const other of others) same(valuesOf(other), valuesOf(first))
  same(
    keys.filter(key => !first.cells.value.has(key) || !first.steps.value.has(key)),
    [],
  )
}

function isShort(traffic: Traffic, refused = 0, bytes = 3000): void {
  ok(traffic.hashes > 0 && traffic.longest < bytes && traffic.refused === refused, JSON.stringify(traffic))
}

/** Lets a client miss an edit, and returns the traffic of its reconnect. */
async function missEdit(w: OldRoom, server: Room, { store, line }: Client, meanwhile?: () => unknown) {
  line.cut()
  await meanwhile?.()
  write(server, 'missed')
  const traffic = await w.trafficOf(async () => {
    line.heal()
    // A client repeats a handshake that stalls, which would hide a lost answer.
    ok(await w.until(() => store.steps.value.get('missed') === server.steps.value.get('missed'), 1000))
  })
  agree(['missed'], server, store)
  return traffic
}

/** Returns a client whose only change is older than most past writers, and has reached no server. */
async function lateAuthor(w: OldRoom, agoMs: number): Promise<Client> {
  const line = w.at.line()
  line.cut()
  const author = await w.client('late', { aheadMs: -agoMs }, line)
  write(author.store, 'late')
  return author
}

const reconnectOf =
  (name: string, age = twoYears, bytes?: number) =>
  () =>
    inOldRoom(age, async w => isShort(await missEdit(w, await w.serve(), await w.client(name)), 0, bytes))

const restartFor = (name: string) => () =>
  inOldRoom(twoYears, async w => {
    const disk = w.oldDisk()
    const first = await w.serve({ disk })
    const { store, line } = await w.client(name)
    line.cut()
    write(first, 'missed')
    await w.close(first)
    const server = await w.serve({ disk })
    isShort(await w.trafficOf(line.heal))
    agree(['missed'], server, store)
  })

/** A client misses 4,000 new cells of about 50 KB, and then a restart of its server. */
async function longAbsence(w: OldRoom): Promise<readonly [Room, Client]> {
  const disk = w.oldDisk()
  const early = await w.serve({ disk })
  const client = await w.client('ann')
  write(early, 'recent')
  await w.pass(1000)
  client.line.cut()
  early.cells.change(cells => {
    cells.set('old0', -1)
    for (let i = 0; i < 4000; i++) cells.set((Math.imul(i + 1, 0x9e3779b1) >>> 0).toString(36), i)
  })
  await w.close(early)
  return [await w.serve({ disk }), client]
}

/** Connects two stores that start with the old data, lets both write while they are apart, and reconnects them. */
const pairOf =
  (options: (name: string) => object, isLate = false) =>
  () =>
    inOldRoom(twoYears, async w => {
      const line = w.at.line()
      const a = await w.open(schema, { replica: 'a', peers: [w.at], disk: w.oldDisk(), ...options('a') })
      line.cut()
      const disk = w.oldDisk(twoYears.writers - (isLate ? 100 : 0))
      const b = await w.open(schema, { replica: 'b', peers: [line], disk, ...options('b') })
      if (isLate) write(a, 'a')
      const first = await w.trafficOf(line.heal)
      if (isLate) {
        isShort(first, first.refused, 20_000)
        ok(first.refused > 0)
        agree(['a'], a, b)
        return
      }
      line.cut()
      write(a, 'a')
      write(b, 'b')
      isShort(await w.trafficOf(line.heal))
      agree(['a', 'b'], a, b)
    })

const asMember = () => ({ members: ['a', 'b'], authorize: () => true })

/** Connects two stores that each have old work which the other lacks. */
const apartOf = (options: (name: string) => object) => () =>
  inOldRoom(twoYears, async w => {
    const tabs = w.channel()
    const open = async (replica: string): Promise<Room> => {
      tabs.cut(replica)
      const aheadMs = -30 * dayMs
      const source = await w.open(schema, { replica: `${replica}-late`, aheadMs })
      write(source, replica)
      const store = await w.open(schema, { replica, peers: [tabs], disk: w.oldDisk(), ...options(replica) })
      store.import(source.export())
      // With this many pending changes, stores without a server give up their outboxes.
      for (let i = 0; i < 1000; i++) store.cells.change(cells => cells.set('many', i))
      return store
    }
    const [a, b] = [await open('a'), await open('b')]
    const { refused } = await w.trafficOf(() => ['a', 'b'].map(tabs.heal))
    agree(['a', 'b'], a, b)
    same([refused > 0, (await w.trafficOf(() => write(a, 'later'))).refused], [true, 0])
  })

export const scenarios = {
  'a client reconnects without listing past writers': reconnectOf('ann'),
  'so does a client with a read list': reconnectOf('reader'),
  'so does a client without history': reconnectOf('viewer'),
  'so does a client of a room whose last write is long ago': reconnectOf('ann', { ...twoYears, idleMs: 400 * dayMs }),
  'a room whose writers all came within an hour lists only the latest': reconnectOf(
    'ann',
    { writers: 2000, everyMs: 1000 },
    20_000,
  ),
  'a restarted server finds what a client lacks without listing them': restartFor('ann'),
  'it also does for a client with a read list': restartFor('reader'),
  'a client that lacks many changes of a short state gets it at once, without them': () =>
    inOldRoom(twoYears, async w => {
      const disk = w.oldDisk()
      const early = await w.serve({ disk })
      const client = await w.client('ann')
      client.line.cut()
      for (let i = 0; i < 50; i++) write(early, 'missed')
      await w.close(early)
      const server = await w.serve({ disk })
      const traffic = await w.trafficOf(client.line.heal)
      isShort(traffic)
      same(traffic.rounds, 0)
      await w.close(client.store)
      client.line.cut()
      agree(['missed'], server, (await w.client('ann', { disk: client.disk }, client.line)).store)
    }),
  'it also gets a state that is long enough for a download': () =>
    inOldRoom(twoYears, async w => {
      const [server, { store, line }] = await longAbsence(w)
      const traffic = await w.trafficOf(line.heal)
      ok(traffic.rounds === 0 && traffic.longest > 20_000, JSON.stringify(traffic))
      isShort(traffic, 0, store.export().length - 40_000)
      agree([], server, store)
    }),
  'that download ends on a line that keeps breaking': () =>
    inOldRoom({ ...twoYears, idleMs: 30 * dayMs }, async w => {
      const [server, { store, line }] = await longAbsence(w)
      let breaks = 0
      line.capacity = { up: 8000, down: 8000, hiddenBytes: 0, breakMs: 2000 }
      line.onBreak = () => {
        breaks++
        write(server, 'meanwhile')
      }
      line.heal()
      ok(await w.until(() => store.cells.value.size > 4000, 60_000))
      ok(breaks > 1 && breaks < 20, `${breaks} breaks`)
      line.capacity = undefined
      await w.pass(10_000)
      agree(['meanwhile'], server, store)
      // Only the dots of its past writer show that the old value was replaced.
      same(store.cells.why(['old0']), server.cells.why(['old0']))
    }),
  'members reconnect without listing them': pairOf(asMember),
  'an edge does too': pairOf(() => ({ authorize: () => true })),
  'a member that was away for months gets the writers that it lacks': pairOf(asMember, true),
  'members that both have late work fall back': apartOf(asMember),
  'so do stores without a server': apartOf(() => ({})),

  'a reloaded client submits its offline changes without listing them': () =>
    inOldRoom(twoYears, async w => {
      const server = await w.serve()
      const { store, line, disk } = await w.client('ann')
      line.cut()
      write(store, 'offline')
      await w.close(store)
      const reloaded = await w.client('ann', { disk }, line)
      isShort(await w.trafficOf(line.heal))
      agree(['offline'], server, reloaded.store)
    }),

  'a client that was away for months gets only the newer writers': () =>
    inOldRoom(twoYears, async w => {
      const early = await w.serve({ disk: w.oldDisk(twoYears.writers - 100) })
      const { store, line } = await w.client('ann')
      line.cut()
      await w.close(early)
      const server = await w.serve()
      isShort(await w.trafficOf(line.heal), 0, 8000)
      agree([], server, store)
    }),

  'tabs share their pending changes without listing them': () =>
    inOldRoom(twoYears, async w => {
      const server = await w.serve()
      const tabs = w.channel()
      const first = await w.client('ann', { peers: [tabs] })
      const second = await w.client('ann~2', { peers: [tabs] })
      isShort(await w.trafficOf(() => write(first.store, 'online')))
      second.line.cut()
      isShort(await w.trafficOf(() => write(second.store, 'through a tab')))
      first.line.cut()
      isShort(await w.trafficOf(() => write(first.store, 'offline')))
      agree(['offline'], first.store, second.store)
      isShort(await w.trafficOf(second.line.heal))
      agree(['online', 'through a tab', 'offline'], server, first.store, second.store)
    }),

  'a tab that lacks past writers still gets the pending changes of its neighbor': () =>
    inOldRoom(twoYears, async w => {
      await w.serve()
      const tabs = w.channel()
      const first = await w.client('ann', { peers: [tabs] })
      const slow = w.at.line()
      slow.capacity = { up: 50_000, down: 20_000, hiddenBytes: 0 }
      const second = await w.client('bob', { peers: [tabs] }, slow)
      const author = await lateAuthor(w, 500 * dayMs)
      slow.latencyMs = 1000
      author.line.heal()
      await w.until(() => first.store.steps.value.has('late'))
      first.line.latencyMs = 20_000
      const { refused } = await w.trafficOf(() => write(first.store, 'pending'))
      ok(refused > 0)
      agree(['late', 'pending'], first.store, second.store)
    }),

  'the rejections of past writers are not listed, and new ones arrive': () =>
    inOldRoom(twoYears, async w => {
      const server = await w.serve()
      const reject = async (name: string, aheadMs: number): Promise<void> => {
        const line = w.at.line()
        line.cut()
        const { store } = await w.client(name, { aheadMs }, line)
        store.cells.change(cells => {
          cells.set('bad', 1)
          cells.set('old0', -1)
        })
        // The server rebases this change, and records that with a marker.
        store.cells.change(cells => cells.set('old0', -2))
        line.heal()
        await w.pass(2000)
        await w.close(store)
      }
      const bob = await w.client('bob')
      const before = await missEdit(w, server, bob)
      for (let i = 0; i < 8; i++) await reject(`${'long name '.repeat(8)}${i}`, -100 * dayMs)
      isShort(await missEdit(w, server, bob), 0, before.longest + 100)
      isShort(await missEdit(w, server, bob, () => reject('recent', 0)))
    }),

  'late offline work costs one more round trip, and lists only the writers since then': () =>
    inOldRoom(twoYears, async w => {
      const server = await w.serve()
      const ann = await w.client('ann')
      const author = await lateAuthor(w, 30 * dayMs)
      const deliver = () => w.trafficOf(author.line.heal)
      isShort(await missEdit(w, server, ann, deliver), 1, 20_000)
      agree(['late'], server, ann.store)
      isShort(await missEdit(w, server, ann))
    }),

  'work that is older than all writers costs one whole list': () =>
    inOldRoom(twoYears, async w => {
      const server = await w.serve()
      const ann = await w.client('ann')
      const author = await lateAuthor(w, 1000 * dayMs)
      same((await missEdit(w, server, ann, () => w.trafficOf(author.line.heal))).refused, 1)
      agree(['late'], server, ann.store)
    }),

  'a past writer that continues is not missed': () =>
    inOldRoom(twoYears, async w => {
      const server = await w.serve()
      const author = await lateAuthor(w, 30 * dayMs)
      await w.trafficOf(author.line.heal)
      const ann = await w.client('ann')
      const traffic = await missEdit(w, server, ann, () => w.trafficOf(() => write(author.store, 'resumed')))
      isShort(traffic, 1, 20_000)
      agree(['resumed'], server, ann.store)
    }),

  'a restored server gets back the change of a past writer': () =>
    inOldRoom(twoYears, async w => {
      const first = await w.serve()
      const author = await lateAuthor(w, 30 * dayMs)
      await w.trafficOf(author.line.heal)
      await w.close(author.store)
      const { store, line } = await w.client('ann')
      line.cut()
      await w.close(first)
      const server = await w.serve()
      same((await w.trafficOf(line.heal)).refused, 1)
      agree(['late'], server, store)
    }),

  'a peer of an earlier release gets no hash': () =>
    inOldRoom({ ...twoYears, level: 6 }, async w =>
      same((await missEdit(w, await w.serve(), await w.client('ann'))).hashes, 0),
    ),

  'a new room sends no hash': () =>
    inOldRoom({ ...twoYears, writers: 200 }, async w =>
      same((await missEdit(w, await w.serve(), await w.client('ann'))).hashes, 0),
    ),
}

export type Scenario = keyof typeof scenarios
