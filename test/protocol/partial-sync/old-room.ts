// Stories of an old room whose clients load tasks on demand. Each returns what its users see, so that it can also run
// with a mistake in the source.

import { addWinsSet, causal, eventual, lwwRegister, orMap, struct, text } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { type Connection, rulesOf, type Store } from 'meldkit/store'
import { withThresholds } from '../../support/thresholds'
import type { Disk } from '../../support/world/disk'
import type { Line, Peer } from '../../support/world/network'
import { inWorld, type OpenOptions, type World } from '../../support/world/world'

const dayMs = 86_400_000

/** From eight writers on, a room counts as old. */
const asOld = <T>(run: () => Promise<T>): Promise<T> => withThresholds({ pastWritersMin: 8 }, run)

/** With the usual thresholds, the server of such a small room lists no writers, like one of an earlier release. */
const asUnwatched = <T>(run: () => Promise<T>): Promise<T> => run()

const task = struct({ at: lwwRegister(0) })
const schemaOf = (guarantee: typeof eventual) => ({
  tasks: guarantee(orMap(task)),
  tags: guarantee(addWinsSet<string>()),
  notes: guarantee(text()),
})
const full = schemaOf(eventual)
type Schema = typeof full
type Client = Store<Schema>

export const layouts = {
  'only a map': { tasks: full.tasks },
  'only a causal map': { tasks: causal(orMap(task)) },
  'a map beside other fields': full,
  'a causal map beside other fields': schemaOf(causal as never),
}

const fastClock = { aheadMs: 3_600_000, onError() {} }
const onDemand = { onDemand: ['tasks'] }
const tagsOf = ({ tags }: Client): string[] => [...tags.value].sort()

/** Returns about six characters for each word, which do not compress. */
const noise = (words: number): string =>
  Array.from({ length: words }, (_, at) => (Math.imul(at + 1, 0x9e3779b1) >>> 0).toString(36)).join('')

const canApply = ({ value }: { value: { tags?: Client['tags']['value'] } }): boolean => !value.tags?.has('spam')
const addSpam = ({ tags }: Client) => tags.change(all => all.add('spam'))

function roomIn(world: World, schema: object = full, hasRule = false) {
  const at = world.address()
  const rules = hasRule ? { rules: rulesOf(schema as Schema, { tasks: { read: ({ row }) => row.at >= 0 } }) } : {}
  const room = {
    at,
    disk: world.disk(),
    visits: 0,
    server: undefined as { close(): Promise<void> } | undefined,
    async start(serverSchema = schema) {
      if (room.server) await world.close(room.server)
      const authorize = ({ credentials }: { credentials?: unknown }) => ({
        write: credentials !== 'tagger' || ['tasks', 'tags'],
        user: { id: 'ann' },
        history: credentials !== 'guest',
      })
      room.server = await world.rooms(serverSchema as Schema, { at, disk: room.disk, authorize, canApply, ...rules })
    },
    async stop() {
      await world.close(room.server!)
      room.server = undefined
    },
    async restore(backup: Disk) {
      await room.stop()
      room.disk = backup.copy()
      await room.start()
    },
    /** Opens a store that shows the three newest tasks. */
    async open(name: string, options: OpenOptions = onDemand): Promise<Client> {
      const store = await world.open(schema as Schema, { name, peers: [at.line()], ...options })
      store.tasks.rows({ sortBy: 'at', descending: true, limit: 3 }).subscribe(() => {})
      await world.pass(1000)
      return store
    },
    /** A new writer replaces the oldest of three tasks. */
    async visit(edit?: (store: Client) => unknown, options: OpenOptions = {}) {
      const number = ++room.visits
      const store = await room.open(`visitor ${number}`, options)
      await edit?.(store)
      store.tasks.change(tasks => {
        tasks.at(`task ${number}`).at.set(number)
        tasks.delete(`task ${number - 3}`)
      })
      await world.pass(500)
      await world.close(store)
    },
    async visitors(count: number) {
      for (let i = 0; i < count; i++) await room.visit()
    },
    /** A new writer makes a change that is rejected, and then the usual one. */
    spam: (edit?: (store: Client) => unknown) =>
      room.visit(
        async store => {
          addSpam(store)
          await world.pass(500)
          await edit?.(store)
        },
        { onRejected() {} },
      ),
    /** The server lowers the stamps of a new writer. */
    hurry: (edit?: (store: Client) => unknown) => room.visit(edit, fastClock),
    addTag: () => room.visit(({ tags }) => tags.change(all => all.add('urgent'))),
    removeTag: () => room.visit(({ tags }) => tags.change(all => all.delete('urgent'))),
  }
  return room
}

async function editRecords(world: World, disk: Disk, changes: readonly (readonly [string, Uint8Array | undefined])[]) {
  const session = await world.wait(disk.storage(world.process('editor')).open())
  if (!('records' in session)) throw new Error('The disk is in use.')
  await world.wait(session.write(changes.map(([key, value]) => ({ key, value }))))
  await world.wait(session.close())
}

const listRecords = (disk: Disk) => [...disk.records].filter(([key]) => key.startsWith('rows/writers/'))

async function deleteAndUndo(world: World, store: Client): Promise<void> {
  const history = undoOf(store, ['notes'])
  store.notes.change(notes => notes.delete(0, 1))
  await world.pass(1000)
  history.undo()
}

export interface Loading {
  readonly layout: keyof typeof layouts
  readonly isWatched?: boolean
  readonly hasRule?: boolean
  readonly history?: boolean
}

/** Returns the bytes that a new client receives after few visits and after many, and the tasks that it shows last. */
export const firstLoads = ({ layout, isWatched, hasRule, history = true }: Loading) =>
  inWorld({}, world =>
    asOld(async () => {
      const room = roomIn(world, layouts[layout], hasRule)
      const options = { ...(hasRule ? {} : onDemand), credentials: history ? 'member' : 'guest' }
      await room.start()
      await room.visit(store => store.notes?.change(notes => notes.insert(0, 'Agenda')))
      if (isWatched) await world.close(await room.open('early', options))
      const bytes: number[] = []
      let tasks: string[] = []
      for (const visits of [12, 24]) {
        await room.visitors(visits)
        await room.start()
        const line = room.at.line()
        let received = 0
        line.onFrame = frame => {
          received += frame.length
        }
        const store = await room.open(`reader ${visits}`, { ...options, peers: [line] })
        await room.visit(each => each.notes && deleteAndUndo(world, each))
        bytes.push(received)
        tasks = [...store.tasks.value.keys()].sort()
        await world.close(store)
      }
      return { bytes, tasks, errors: world.errors }
    }),
  )

/** Counts the bytes on a line, in both directions. */
function counted(line: Line): Peer & { bytes: number } {
  line.onFrame = frame => {
    peer.bytes += frame.length
  }
  const peer: Peer & { bytes: number } = {
    bytes: 0,
    transport(process) {
      const transport = line.transport(process)
      const counting = (end: Connection): Connection => ({
        ...end,
        send(frame) {
          peer.bytes += frame.length
          return end.send(frame)
        },
      })
      return {
        ...transport,
        start: host => transport.start({ ...host, connected: end => host.connected(counting(end)) }),
      }
    },
  }
  return peer
}

/**
 * Returns the most bytes of a device's daily visit, early and late. Each day, a new writer changes the tasks. Beside
 * long notes, the list of writers gets no successor. The server then keeps running, or it would send those notes again.
 */
export const dailyVisits = (alsoTags: boolean, hasNotes = false) =>
  inWorld({}, world =>
    asOld(async () => {
      const room = roomIn(world)
      const disk = world.disk()
      await room.start()
      if (hasNotes) await room.visit(({ notes }) => notes.change(all => all.insert(0, noise(3000))))
      const bytes: number[] = []
      for (let day = 0; day < 84; day++) {
        await room.visit(({ tags }) => alsoTags && tags.change(all => all.add('seen')))
        if (day % 5 === 0 && !hasNotes) await room.start()
        const line = counted(room.at.line())
        await world.close(await room.open('device', { ...onDemand, disk, peers: [line] }))
        bytes.push(line.bytes)
        await world.pass(dayMs)
      }
      return { early: Math.max(...bytes.slice(21, 42)), late: Math.max(...bytes.slice(63)), errors: world.errors }
    }),
  )

/**
 * Each week, two new writers replace the tag. Returns the most bytes of a first load early and late, and those of a
 * device's weekly visits. Also returns the tags of a device that was away all the time.
 */
export const busyTags = (words: number) =>
  inWorld({}, world =>
    asOld(async () => {
      const room = roomIn(world)
      const [away, weekly] = [world.disk(), world.disk()]
      const bytesOfVisit = async (name: string, options: OpenOptions = {}) => {
        const line = counted(room.at.line())
        await world.close(await room.open(name, { ...onDemand, peers: [line], ...options }))
        return line.bytes
      }
      await room.start()
      await room.visit(({ notes }) => notes.change(all => all.insert(0, noise(words))))
      await room.addTag()
      await bytesOfVisit('away', { disk: away })
      const [loads, visits]: [number[], number[]] = [[], []]
      for (let week = 0; week < 18; week++) {
        for (let i = 0; i < 2; i++)
          await room.visit(({ tags }) => tags.change(all => [all.clear(), all.add(`${week}`)]))
        if (week % 2 === 0) await room.start()
        loads.push(await bytesOfVisit(`reader ${week}`))
        visits.push(await bytesOfVisit('weekly', { disk: weekly }))
        await world.pass(7 * dayMs)
      }
      return {
        early: Math.max(...loads.slice(0, 9)),
        late: Math.max(...loads.slice(9)),
        visit: Math.max(...visits.slice(1)),
        tags: tagsOf(await room.open('away', { ...onDemand, disk: away })),
        errors: world.errors,
      }
    }),
  )

/**
 * A list gets a successor, and a backup follows. A tag is removed once that successor is in use, and the backup is
 * restored. Returns the server's tags after a client with some tasks is back.
 */
export const restoredBeforeSuccessor = () =>
  inWorld({}, world =>
    asOld(async () => {
      const room = roomIn(world)
      await room.start()
      await room.visit()
      await world.close(await room.open('early'))
      for (let i = 0; i < 6; i++) await room.addTag().then(room.removeTag)
      await room.addTag()
      await world.pass(29 * dayMs)
      await world.close(await room.open('reviewed'))
      await world.pass(3 * dayMs)
      const backup = room.disk.copy()
      await world.pass(5 * dayMs)
      const line = room.at.line()
      await room.open('client', { ...onDemand, peers: [line] })
      await room.removeTag()
      const lists = [backup, room.disk].map(disk => listRecords(disk).filter(([key]) => /\d\/1$/.test(key)).length)
      line.cut()
      await room.restore(backup)
      line.heal()
      await world.pass(60_000)
      return { lists, tags: tagsOf(await room.open('new', {})), errors: world.errors }
    }),
  )

/** Things that happen to the server's lists while a device is away. */
export const interludes = {
  nothing: async () => {},
  'an earlier release writes beside them': (world: World, disk: Disk, before: Disk) =>
    editRecords(world, disk, [...listRecords(disk).map(([key]) => [key, undefined] as const), ...listRecords(before)]),
  'one of their pages is lost': (world: World, disk: Disk) =>
    editRecords(world, disk, [['rows/writers/1/1', undefined]]),
  'they are damaged': (world: World, disk: Disk) =>
    editRecords(
      world,
      disk,
      listRecords(disk).map(([key, bytes]) => [key, bytes.map(byte => byte ^ 1)]),
    ),
}

/** A device has a tag, which is removed while it is away. Returns its tags before and after. */
export const returningDevice = (isWatched: boolean, interlude: keyof typeof interludes = 'nothing') =>
  inWorld({}, async world => {
    const room = roomIn(world)
    const disk = world.disk()
    const before = await (isWatched ? asOld : asUnwatched)(async () => {
      await room.start()
      await room.visit()
      await world.close(await room.open('device', { ...onDemand, disk }))
      await room.addTag()
      await room.visitors(8)
      const device = await room.open('device', { ...onDemand, disk })
      const tags = tagsOf(device)
      await world.close(device)
      const earlier = room.disk.copy()
      await room.removeTag()
      await room.visitors(4)
      await room.stop()
      await interludes[interlude](world, room.disk, earlier)
      return tags
    })
    return asOld(async () => {
      await room.start()
      return { before, after: tagsOf(await room.open('device', { ...onDemand, disk })), errors: world.errors }
    })
  })

/**
 * An old tab has a tag, and a new tab has a task of the writer who has removed it. They meet without a server. Returns
 * the new tab's tags then, and those of both once the server is back.
 *
 * @param serverSchema may lack the tags, which the server then only passes on.
 */
export const twoTabs = (isWatched: boolean, serverSchema: object = full) =>
  inWorld({}, async world => {
    const room = roomIn(world)
    const [disk, channel, line] = [world.disk(), world.channel(), room.at.line()]
    await (isWatched ? asOld : asUnwatched)(async () => {
      await room.start(serverSchema)
      await room.visit()
      await world.close(await room.open('old', { ...onDemand, disk }))
      await room.addTag()
      await world.close(await room.open('old', { ...onDemand, disk }))
      await room.visitors(8)
      await room.removeTag()
    })
    return asOld(async () => {
      await room.start(serverSchema)
      const young = await room.open('young', { ...onDemand, peers: [channel, line] })
      line.cut()
      const old = await room.open('old', { ...onDemand, disk, peers: [channel, line] })
      const offline = tagsOf(young)
      old.tasks.change(tasks => tasks.at('offline').at.set(100))
      line.heal()
      await world.pass(60_000)
      const hasEdit = young.tasks.value.has('offline')
      return { offline, online: [tagsOf(young), tagsOf(old)], hasEdit, errors: world.errors }
    })
  })

/**
 * An old tab sleeps while the room gets a cutoff. A new one then takes over its storage offline. Returns the new tab's
 * tasks after that, and its tags once it is online.
 */
export const takesOverOldStorage = () =>
  inWorld({}, async world => {
    const room = roomIn(world)
    const [disk, oldLine, line] = [world.disk(), room.at.line(), room.at.line()]
    const old = await asUnwatched(async () => {
      await room.start()
      await room.addTag()
      const store = await room.open('old', { ...onDemand, disk, peers: [oldLine] })
      oldLine.cut()
      await room.visitors(8)
      await room.removeTag()
      return store
    })
    return asOld(async () => {
      await room.start()
      const young = await room.open('young', { ...onDemand, disk, peers: [line] })
      line.cut()
      await world.close(old)
      await world.pass(1000)
      const tasks = [...young.tasks.value.keys()]
      line.heal()
      await world.pass(60_000)
      return { tasks, tags: [young, await room.open('new', {})].map(tagsOf), errors: world.errors }
    })
  })

/**
 * A backup has a tag that was removed later. After its restore, two clients with some tasks return first, and then one
 * with all. Returns the server's tags after the first two, and the tags of all stores at the end.
 */
export const restoredBackup = (isWatched: boolean, serverSchema: object = full) =>
  inWorld({}, async world => {
    const room = roomIn(world)
    const backup = await (isWatched ? asOld : asUnwatched)(async () => {
      await room.start(serverSchema)
      await room.visit()
      await world.close(await room.open('early'))
      await room.visitors(8)
      await room.addTag()
      await room.visitors(3)
      const copy = room.disk.copy()
      await room.removeTag()
      return copy
    })
    return asOld(async () => {
      await room.start(serverSchema)
      if (serverSchema === full) await room.visit(({ tags }) => tags.change(all => all.add('later')))
      const lines = [room.at.line(), room.at.line(), room.at.line()]
      const stores: Client[] = []
      for (const [at, line] of lines.entries())
        stores.push(await room.open(`client ${at}`, { ...(at < 2 && onDemand), peers: [line] }))
      for (const line of lines) line.cut()
      await room.stop()
      room.disk = backup
      await room.start(serverSchema)
      let early: string[] = []
      for (const line of lines) {
        early = tagsOf(stores[0]!)
        line.heal()
        await world.pass(60_000)
      }
      stores.push(await room.open('new', {}))
      return { early, last: stores.map(tagsOf), errors: world.errors }
    })
  })

/** Returns a room with a backup from before its cutoff, and one from after it. */
async function roomWithBackups(world: World) {
  const room = roomIn(world)
  const beforeCutoff = await asUnwatched(async () => {
    await room.start()
    await room.visitors(9)
    return room.disk.copy()
  })
  await asOld(async () => {
    await room.start()
    await world.close(await room.open('early'))
    await room.visit()
  })
  return { room, backups: { beforeCutoff, afterCutoff: room.disk.copy() } }
}

export interface TwoLosses {
  readonly first: 'beforeCutoff' | 'afterCutoff'
  /** The options of the client that repairs the first loss. */
  readonly firstBy?: OpenOptions
  /** The same for the second loss, whose backup is from before the cutoff. */
  readonly secondBy?: OpenOptions
}

/**
 * The server loses a tag, a note and a task twice. The client that returns them the second time then edits the tag and
 * the task. Returns what a new client sees before and after that.
 */
export const twoLosses = ({ first, firstBy = onDemand, secondBy = onDemand }: TwoLosses) =>
  inWorld({}, async world => {
    const { room, backups } = await roomWithBackups(world)
    return asOld(async () => {
      await room.visit(({ tags, notes }) => {
        tags.change(all => all.add('urgent'))
        notes.change(all => all.insert(0, 'note'))
      })
      const rejections: string[] = []
      async function repairBy(options: OpenOptions, backup: Disk): Promise<Client> {
        const line = room.at.line()
        const onRejected = ({ reason }: { reason: string }) => void rejections.push(reason)
        const store = await room.open(`client ${++room.visits}`, { ...options, peers: [line], onRejected })
        line.cut()
        await room.restore(backup)
        line.heal()
        await world.pass(60_000)
        return store
      }
      async function shown() {
        const store = await room.open(`reader ${++room.visits}`, {})
        await world.close(store)
        return { tags: tagsOf(store), at: store.tasks.value.get('task 11')?.at }
      }
      await world.close(await repairBy(firstBy, backups[first]))
      const store = await repairBy(secondBy, backups.beforeCutoff)
      const before = await shown()
      rejections.length = 0
      store.tags.change(all => all.delete('urgent'))
      store.tasks.change(tasks => tasks.at('task 11').at.set(99))
      await world.pass(60_000)
      return { before, after: await shown(), rejections }
    })
  })

/** An offline device removes a tag a second time. A reader then loads a task of its writer, and makes a backup. */
export const lateRemoval = () =>
  inWorld({}, async world => {
    const room = roomIn(world)
    const offline = world.disk()
    await room.start()
    await room.visit(store => {
      store.tags.change(all => all.add('urgent'))
      store.tasks.change(tasks => tasks.at('archived').at.set(-1))
    })
    await world.close(await room.open('device', { disk: offline }))
    await room.visit(({ tags }) => tags.change(all => all.delete('urgent')), {
      disk: offline,
      name: 'device',
      peers: [],
    })
    await room.removeTag()
    await room.visit(({ tags }) => tags.change(all => all.add('later')))
    await room.visitors(8)
    return asOld(async () => {
      await room.start()
      const reader = await room.open('reader')
      await room.open('device', { disk: offline })
      reader.tasks.rows({ keys: ['archived'] }).subscribe(() => {})
      await world.pass(1000)
      const backup = world.disk()
      await world.wait(reader.backup(backup.storage(world.process('backup'))))
      const again = await room.open('restored', { ...onDemand, disk: backup, peers: [] })
      return { hasTask: again.tasks.value.has('archived'), tags: tagsOf(again), errors: world.errors }
    })
  })

/** A client imports its own export from before a tag was removed. Returns its tags afterwards. */
export const oldExport = () =>
  inWorld({}, async world => {
    const room = roomIn(world)
    await room.start()
    await room.addTag()
    const early = await room.open('early')
    const bytes = await world.wait(Promise.resolve(early.export()))
    await world.close(early)
    await room.visitors(8)
    await room.removeTag()
    return asOld(async () => {
      await room.start()
      const store = await room.open('client')
      await world.wait(Promise.resolve(store.import(bytes)))
      await world.pass(5000)
      return { tags: tagsOf(store), errors: world.errors }
    })
  })

/** A user deletes a task, and undoes that after a reset or after some weeks. Returns true if the task is back. */
export const lateUndo = (after: 'a reset' | 'some weeks') =>
  inWorld({}, async world => {
    const room = roomIn(world)
    const options = { ...onDemand, disk: world.disk() }
    async function openDevice() {
      const store = await room.open('device', options)
      const history = undoOf(store, ['tasks'])
      await world.pass(1000)
      return { store, history }
    }
    await (after === 'a reset' ? asUnwatched : asOld)(async () => {
      await room.start()
      await room.visit(store => store.tasks.change(tasks => tasks.at('mine').at.set(1000)))
      await room.visitors(8)
      const { store } = await openDevice()
      store.tasks.change(tasks => tasks.delete('mine'))
      await world.pass(1000)
      await world.close(store)
    })
    return asOld(async () => {
      await room.start()
      for (let week = 0; week < (after === 'a reset' ? 1 : 4); week++) {
        await room.visitors(4)
        await world.close((await openDevice()).store)
        await world.pass(8 * dayMs)
      }
      const { store, history } = await openDevice()
      history.undo()
      await world.pass(1000)
      return { isBack: store.tasks.value.has('mine'), errors: world.errors }
    })
  })

/** One tab stays connected while its room becomes old. Returns true if it then syncs with a new tab offline. */
export const lastingTab = () =>
  inWorld({}, world =>
    asOld(async () => {
      const room = roomIn(world, layouts['only a map'])
      const [channel, lines] = [world.channel(), [room.at.line(), room.at.line()]]
      await room.start()
      await room.visit()
      const old = await room.open('old', { ...onDemand, peers: [channel, lines[0]!] })
      await room.visitors(8)
      const young = await room.open('young', { ...onDemand, peers: [channel, lines[1]!] })
      lines[0]!.cut()
      await room.visit()
      lines[1]!.cut()
      young.tasks.change(tasks => tasks.at('offline').at.set(100))
      await world.pass(5000)
      return { tasks: [...old.tasks.value.keys()].sort(), errors: world.errors }
    }),
  )

/** Opens a watched room with long notes, so that a reset shows in the bytes. */
async function roomWithNotes(world: World) {
  const room = roomIn(world)
  await room.start()
  await room.visit(({ notes }) => notes.change(all => all.insert(0, noise(1500))))
  await world.close(await room.open('early'))
  await room.visitors(8)
  return room
}

/** Returns the bytes that a line carries while it breaks and returns. */
async function reconnectBytes(world: World, line: Line, meter: { bytes: number }): Promise<number> {
  line.cut()
  await world.pass(1000)
  meter.bytes = 0
  line.heal()
  await world.pass(5000)
  return meter.bytes
}

type Cause = 'a rejected change' | 'a fast clock'

/**
 * Each visitor leaves a void. Returns the bytes of a first load and of a reconnect, after few visits and after many.
 * Also returns those that a connected client gets for one more visit.
 */
export const manyVoids = (cause: Cause, alsoTags: boolean) =>
  inWorld({}, world =>
    asOld(async () => {
      const room = await roomWithNotes(world)
      const tag = ({ tags }: Client) => alsoTags && tags.change(all => all.add('seen'))
      const visit = cause === 'a fast clock' ? room.hurry : room.spam
      const [loads, reconnects, visits]: number[][] = [[], [], []]
      for (const count of [12, 48]) {
        for (let i = 0; i < count; i++) await visit(tag)
        await world.pass(8 * dayMs)
        await visit(tag)
        const line = room.at.line()
        const meter = counted(line)
        const store = await room.open(`reader ${count}`, { ...onDemand, peers: [meter] })
        loads!.push(meter.bytes)
        reconnects!.push(await reconnectBytes(world, line, meter))
        meter.bytes = 0
        await visit()
        visits!.push(meter.bytes)
        await world.close(store)
      }
      return { loads: loads!, reconnects: reconnects!, visits: visits!, errors: world.errors }
    }),
  )

/** A client meets a writer that got a void before it came. Returns the bytes of its next reconnect. */
export const meetsVoidedWriter = (cause: Cause, where: 'in a row' | 'in a whole field') =>
  inWorld({}, world =>
    asOld(async () => {
      const room = await roomWithNotes(world)
      const isFast = cause === 'a fast clock'
      const author = await room.open('author', isFast ? fastClock : { onRejected() {} })
      if (!isFast) addSpam(author)
      await world.pass(500)
      author.tasks.change(tasks => tasks.at('archived').at.set(-1))
      await room.visitors(4)
      const line = room.at.line()
      const meter = counted(line)
      const reader = await room.open('reader', { ...onDemand, peers: [meter] })
      if (where === 'in a row') reader.tasks.rows({ keys: ['archived'] }).subscribe(() => {})
      else author.tags.change(all => all.add('late'))
      await world.pass(1000)
      const hasMet = reader.tasks.value.has('archived') || reader.tags.value.has('late')
      return { hasMet, bytes: await reconnectBytes(world, line, meter), errors: world.errors }
    }),
  )

/** The copy of a disk has a pending change that was rejected meanwhile. It opens under another name. */
export const submitsRejected = () =>
  inWorld({}, world =>
    asOld(async () => {
      const room = await roomWithNotes(world)
      const line = room.at.line()
      const disk = world.disk()
      const options = { ...onDemand, onRejected() {} }
      const author = await room.open('author', { ...options, replica: 'author', disk, peers: [line] })
      line.cut()
      addSpam(author)
      await world.pass(1000)
      const copy = disk.copy()
      line.heal()
      await world.pass(5000)
      await world.close(author)
      await room.visitors(4)
      line.cut()
      const store = await room.open('copy', { ...options, replica: 'copy', disk: copy, peers: [line] })
      store.tags.change(all => all.add('mine'))
      const before = tagsOf(store)
      line.heal()
      await world.pass(5000)
      return { before, after: [tagsOf(store), tagsOf(await room.open('other', {}))], errors: world.errors }
    }),
  )

/**
 * A device with a fast clock returns to a state in which its task is pending, although the server has restamped it. It
 * then edits that task, and reconnects. Returns the bytes of that visit, and the task's date on two devices.
 */
export const submitsRestamped = () =>
  inWorld({}, world =>
    asOld(async () => {
      const room = await roomWithNotes(world)
      const [disk, line] = [world.disk(), room.at.line()]
      const options = { ...onDemand, ...fastClock, replica: 'author' }
      const author = await room.open('author', { ...options, disk, peers: [line] })
      line.cut()
      author.tasks.change(tasks => tasks.at('archived').at.set(-1))
      await world.pass(1000)
      const copy = disk.copy()
      line.heal()
      await world.pass(5000)
      await world.close(author)
      await room.visitors(4)
      const meter = counted(line)
      const store = await room.open('author', { ...options, disk: copy, peers: [meter] })
      store.tasks.rows({ keys: ['archived'] }).subscribe(() => {})
      await world.pass(5000)
      store.tasks.change(tasks => tasks.at('archived').at.set(-2))
      await world.pass(5000)
      const bytes = meter.bytes + (await reconnectBytes(world, line, meter))
      const dates = [store, await room.open('other', {})].map(({ tasks }) => tasks.value.get('archived')?.at)
      return { bytes, dates, pending: store.status().server?.pending, errors: world.errors }
    }),
  )

/**
 * The copy of a disk has a pending tag that was rejected meanwhile. Offline, it meets a new tab that has a later tag of
 * that writer.
 */
export const meetsRejectedTab = () =>
  inWorld({}, world =>
    asOld(async () => {
      const room = await roomWithNotes(world)
      const [disk, channel, line] = [world.disk(), world.channel(), room.at.line()]
      let rejections = 0
      const options = { ...onDemand, peers: [channel, line], onRejected: () => void rejections++ }
      line.cut()
      const author = await room.open('author', { ...options, disk })
      addSpam(author)
      await world.pass(1000)
      const copy = disk.copy()
      line.heal()
      await world.pass(5000)
      author.tags.change(all => all.add('fine'))
      await world.pass(1000)
      await world.close(author)
      await room.visitors(4)
      const young = await room.open('young', options)
      line.cut()
      rejections = 0
      const stale = await room.open('stale', { ...options, disk: copy })
      await world.pass(5000)
      return { tags: [tagsOf(young), tagsOf(stale)], rejections, errors: world.errors }
    }),
  )

/** One tab has watched a writer with a fast clock. Returns its tags after a later tab has added one offline. */
export const tabsAfterFastClock = () =>
  inWorld({}, world =>
    asOld(async () => {
      const room = await roomWithNotes(world)
      const [disk, channel, line] = [world.disk(), world.channel(), room.at.line()]
      const witness = await room.open('witness', { ...onDemand, disk })
      await room.hurry(({ tags }) => tags.change(all => all.add('hasty')))
      await world.close(witness)
      await room.visitors(4)
      const young = await room.open('young', { ...onDemand, peers: [channel, line] })
      line.cut()
      const old = await room.open('witness', { ...onDemand, disk, peers: [channel, line] })
      young.tags.change(all => all.add('offline'))
      await world.pass(5000)
      return { tags: tagsOf(old), errors: world.errors }
    }),
  )

/**
 * A writer of the tags has been idle for weeks, and then writes a task that a connected client lacks. Returns the bytes
 * of that client's reconnects before and after.
 */
export const idleWriterContinues = () =>
  inWorld({}, world =>
    asOld(async () => {
      const room = await roomWithNotes(world)
      const author = await room.open('author', { connections: { keepAliveMs: dayMs } })
      author.tags.change(all => all.add('early'))
      for (let i = 0; i < 12; i++) await room.addTag()
      await world.pass(8 * dayMs)
      await room.addTag()
      // It keeps the copy running.
      await room.open('other')
      const line = room.at.line()
      const meter = counted(line)
      await room.open('reader', { ...onDemand, peers: [meter] })
      const before = await reconnectBytes(world, line, meter)
      author.tasks.change(tasks => tasks.at('archived').at.set(-1))
      await world.pass(1000)
      return { before, after: await reconnectBytes(world, line, meter), errors: world.errors }
    }),
  )
