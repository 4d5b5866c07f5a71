// The stores of a schedule: its servers or its room, and the tabs of its users. It starts and ends them, and records
// what they report.

import { causal, eventual, type OperationId } from 'meldkit'
import { type UndoHandle, undoOf } from 'meldkit/edit'
import type { RoomServer } from 'meldkit/rooms'
import {
  OtherUserError,
  pendingChanges,
  type Receipt,
  type Rows,
  type RowsHandle,
  type RowWindow,
  rulesOf,
  type Store,
} from 'meldkit/store'
import { feedTable } from '../../rooms/feeds/feed-table'
import type { Browser } from '../../support/world/browser'
import { type Disk, noSpace } from '../../support/world/disk'
import type { Address, Channel, Line } from '../../support/world/network'
import type { RelayLine } from '../../support/world/relay'
import type { OpenOptions, World } from '../../support/world/world'
import { actionFields, actionsFor } from './actions'
import { recordReport } from './calls'
import { type Change, createdKeys, type History, type Instance, keyOf, rolesOf } from './history'
import { kinds, type Traits } from './kinds'
import { sizeOptions } from './lines'
import { listFeaturesOf } from './list-schedule'
import type { Children, Query } from './queries'
import { RoomClients } from './room-clients'
import { mapRulesOf } from './room-rules'
import { checkAuthor, recordLostRows } from './row-rules'
import type { DataClass, Field, Role, Schedule, User } from './schedule'
import { hasEdge, homeOf, serversOf } from './schedule'
import { Sleep } from './sleep'
import { expired, stranger } from './switches'
import { isBad, valueText } from './tokens'

/** A store whose fields are known only at run time. */
export type AnyStore = Pick<
  Store<unknown>,
  'status' | 'receipt' | 'synced' | 'close' | 'permit' | 'export' | 'subscribe'
> & {
  readonly transaction: (of: DataClass, recipe: (edits: Record<string, never>) => void) => Receipt
}

interface Handle {
  readonly value: never
  readonly change: (recipe: (edit: never) => void) => Receipt
  readonly rows: (filter: Query) => Subscription['handle']
}

interface Interest {
  readonly field: string
  readonly filter: Query
  readonly children?: Children | undefined
}

export interface Subscription extends Interest {
  /** Set for child rows. Their `filter` has the current keys of that list, and they end with it. */
  readonly parent?: Interest
  readonly handle: RowsHandle<Rows<ReadonlyMap<string, unknown>> & Partial<Pick<RowWindow<unknown>, 'keys' | 'total'>>>
  /** The window that this one has replaced, with another limit. */
  readonly resizedFrom: Subscription['handle'] | undefined
  /** The last value that the listener knows. */
  readonly notified: { value: unknown }
  readonly end: () => void
}

/** Receives what the stores of a user show. */
export interface Witness {
  readonly observe: (running: Running) => void
  readonly observeWindows: (running: Running) => void
  readonly scan: (user: string, where: string, text: string) => void
}

export const handleOf = (store: AnyStore, field: string): Handle => Reflect.get(store, field)

export interface Running {
  readonly instance: Instance
  readonly store: AnyStore
  readonly fields: readonly Field[]
  readonly undo: Partial<Record<DataClass, UndoHandle>>
  subscriptions: readonly Subscription[]
}

export interface Device extends User {
  readonly disk: Disk
  /** A line to each server, for the first and the second tab. */
  readonly lines: readonly (readonly Line[])[]
  /** The servers that each of the two uses. */
  readonly homes: (readonly string[])[]
  isCut: boolean
  /** The last time at which its connections were cut. */
  cutAtMs: number
  readonly channel: Channel
  /** Replaces the channel in the schedule of an application. */
  readonly browser: Browser
  /** The number of its connections to a server so far. */
  connections: number
  version: number
  credentials: string
}

interface Server {
  readonly address: Address
  /** The lines to the servers before it. */
  readonly lines: readonly Line[]
  readonly relay: RelayLine
  isCut: boolean
  disk: Disk
  running?:
    | {
        readonly instance: Instance
        readonly version: number
        readonly store?: AnyStore
        readonly rooms?: RoomServer<unknown>
      }
    | undefined
}

const isServer = (by: string): boolean => by.startsWith('server')

export const userOf = (by: string): string => by.split(' ')[0]!
export const hasServerConnection = (by: string): boolean => !by.endsWith(' 3')

const guarantees = { eventual, causal }

export class Cluster {
  readonly devices: ReadonlyMap<string, Device>
  readonly tabs = new Map<string, Running>()
  readonly servers = new Map<string, Server>()
  /** The database of the feed. It outlasts the server and its disk. */
  readonly table = feedTable<Record<string, unknown>>([])
  serverVersion = 1
  isEnding = false
  witness: Witness | undefined
  /** Called when a tab starts to use a store. */
  onOpen: ((running: Running) => void) | undefined
  /** Called when a server has opened its store or the room. */
  onServe: ((by: string, store: object) => void) | undefined
  readonly clients: RoomClients
  readonly sleep: Sleep | undefined
  /** Connects different users. */
  readonly hub: Channel
  /** The filters of each tab, which outlast a reload. */
  private readonly interests = new Map<string, readonly Interest[]>()
  private readonly schemas = new Map<number, object>()
  /** The user behind each replica name that has connected. */
  private readonly names = new Map<string, string>()
  /** The stores of the server that wait for its storage before they close. */
  private readonly closing = new Set<AnyStore>()

  constructor(
    private readonly world: World,
    readonly schedule: Schedule,
    private readonly history: History,
  ) {
    const names = serversOf(schedule.topology)
    const stream = world.relay()
    this.hub = world.channel()
    this.clients = new RoomClients(world, this, history)
    let calls = 0
    const failAt = (place: number) => () => (++calls % 11 === place ? Promise.reject(new Error(feedFault)) : undefined)
    Object.assign(this.table.faults, { before: failAt(3), after: failAt(7) })
    for (const name of names) {
      const lines = schedule.topology === 'relay' ? [] : [...this.servers.values()].map(({ address }) => address.line())
      this.servers.set(name, {
        address: world.address(),
        disk: world.disk(),
        lines,
        relay: stream.line(),
        isCut: false,
      })
    }
    const device = (user: User): Device => {
      const toAll = () => [...this.servers.values()].map(({ address }) => address.line())
      const first = toAll()
      const home = [homeOf(schedule, user.name)]
      const lines = [first, names.length > 1 || schedule.isApp ? toAll() : first]
      return {
        ...user,
        disk: world.disk(),
        lines,
        homes: [home, home],
        isCut: false,
        cutAtMs: 0,
        channel: world.channel(),
        browser: world.browser(),
        connections: 0,
        version: 1,
        credentials: user.name,
      }
    }
    this.devices = new Map(schedule.users.map(user => [user.name, device(user)]))
    this.sleep = schedule.hasSleep && new Sleep(world, this, history)
    for (const name of this.devices.keys()) this.setCut(name, false)
    for (const { name, role } of schedule.users) history.grants.push({ user: name, role, fromMs: 0 })
  }

  /** Cuts or restores the connections of a user, or those between a server and the other servers. */
  setCut(name: string, isCut = this.devices.get(name)!.isCut): void {
    const [device, server] = [this.devices.get(name), this.servers.get(name)]
    const names = [...this.servers.keys()]
    if (device && isCut && !device.isCut) device.cutAtMs = this.world.now()
    ;(device ?? server)!.isCut = isCut
    device?.lines.forEach((lines, tab) => {
      lines.forEach((line, at) => void line[isCut || !device.homes[tab]!.includes(names[at]!) ? 'cut' : 'heal']())
    })
    if (server === undefined) return
    server.relay[isCut ? 'cut' : 'heal']()
    for (const own of this.servers.values())
      own.lines.forEach((line, at) => void line[own.isCut || this.servers.get(names[at]!)!.isCut ? 'cut' : 'heal']())
  }

  /** Returns the lines of a user, or those of a server to the servers before it. */
  linesOf(name: string): readonly Line[] {
    return this.devices.get(name)?.lines.flat() ?? this.servers.get(name)!.lines
  }

  roleOf(user: string): Role {
    return rolesOf(this.history, user, this.world.now()).at(-1)!
  }

  isRunning(by: string): boolean {
    return this.servers.get(by)?.running !== undefined || this.tabs.has(by)
  }

  async start(by: string): Promise<void> {
    if (this.sleep) await this.sleep.show(by)
    if (this.isRunning(by)) return
    this.history.log(`${by} starts`)
    await (isServer(by) ? this.startServer(by) : this.startTab(by))
  }

  async end(by: string, how: 'close' | 'leave' | 'crash'): Promise<void> {
    const { world, history, clients } = this
    if (this.sleep && how !== 'crash') await this.sleep.show(by)
    if (!this.isRunning(by)) return clients.tabs.has(by) ? clients.end(by, how) : undefined
    const server = this.servers.get(by)
    const { isFull } = (server ?? this.devices.get(userOf(by))!).disk
    const { instance, store, rooms } = server?.running ?? { ...this.tabs.get(by)!, rooms: undefined }
    const storage = store?.status().storage.kind ?? 'open'
    history.log(`${by}: ${how}, storage ${storage}`)
    history.count(`${server ? 'server' : 'client'} ${how}`)
    const isSaving = storage === 'open' || (storage === 'waiting' && this.sleep?.hasSpare(by) === true)
    instance.survives = how !== 'crash' && isSaving && !isFull && !instance.isEvicted
    instance.isKilled = how !== 'close'
    if (clients.tabs.has(by)) await clients.end(by, how)
    else if (how === 'close') await world.close((rooms ?? store)!)
    else world[how]((rooms ?? store)!)
    this.tabs.delete(by)
    if (server) server.running = undefined
    if (server && !instance.survives) history.losses.push({ atMs: world.now(), keptMs: world.now(), isCrash: true })
    // The lock is free a moment later.
    await world.pass(2)
  }

  /** Calls `use` with a running store. A room stays open only meanwhile. */
  async with<T>(by: string, use: (running: Running) => T | Promise<T>): Promise<T> {
    await this.start(by)
    if (!isServer(by)) return use(this.tabs.get(by)!)
    const { instance, store, rooms, version } = this.servers.get(by)!.running!
    const room = rooms && ((await this.world.wait(rooms.open('doc'))) as unknown as AnyStore)
    const result = await use({
      instance,
      store: (room ?? store)!,
      fields: this.fieldsOf(version),
      undo: {},
      subscriptions: [],
    })
    if (room) this.closing.add(room)
    room
      ?.close()
      .catch(error => this.history.find('error', `closing the room: ${error}`))
      .finally(() => this.closing.delete(room))
    return result
  }

  /** Returns the changes of rows that are surely still in an outbox. */
  unsent(): string[] {
    const offline = [...this.tabs.values()].filter(({ instance }) => this.devices.get(instance.user)!.isCut)
    return this.schedule.hasRows
      ? offline.flatMap(({ store }) => pendingChanges(store).map(each => each.operation))
      : []
  }

  async permit(user: string, role: Role): Promise<void> {
    this.history.grants.push({ user, role, fromMs: this.world.now() })
    for (const { running } of this.servers.values()) {
      await running?.rooms?.reauthorize({ user: this.schedule.hasRows ? { name: user } : user })
      this.permitAt(running, user, user)
    }
  }

  signIn(user: string, as: string, how: 'reconnect' | 'permit'): void {
    const device = this.devices.get(user)!
    if (device.credentials === as) return
    device.credentials = as
    if (how === 'permit' && !this.schedule.topology.startsWith('rooms'))
      for (const { running } of this.servers.values()) this.permitAt(running, user, as)
    else for (const line of device.lines.flat()) line.cut()
    this.setCut(user)
  }

  /** The stranger stays offline at first, so all that he sees by then is from the user's storage or tabs. */
  async visit(user: string): Promise<void> {
    const { world, history } = this
    const { disk, channel, version } = this.devices.get(user)!
    const line = this.servers.get('server')!.address.line()
    line.cut()
    const options = { name: stranger, user: stranger, credentials: stranger, disk: disk.copy(), peers: [channel, line] }
    const store = await world
      .open(this.schemaOf(version), { ...options, ...sizeOptions(this.schedule) })
      .catch(error => {
        if (!(error instanceof OtherUserError)) throw error
      })
    history.count(store ? 'storage passed to another user' : 'storage kept for its user')
    if (!store) return
    await world.pass(50)
    for (const { name, kind } of this.fieldsOf(version))
      for (const token of kinds[kind]!.tokens(handleOf(store as unknown as AnyStore, name).value))
        if (history.creators.has(keyOf(name, token))) history.find('leak', `${stranger} sees ${token} of ${user}`)
    line.heal()
    await world.pass(300)
    world.crash(store)
  }

  /** Gives the connected tabs of a user the permissions of `as`. */
  private permitAt(running: Server['running'], user: string, as: string): void {
    for (const [name, owner] of this.names)
      try {
        if (owner === user) running?.store?.permit(name, this.permissionsOf(as, running.version))
      } catch (error) {
        if (!/no peer .* is connected/.test(String(error))) throw error
      }
  }

  subscribe(running: Running, field: string, given: Query, children?: Children): void {
    const { by, user } = running.instance
    const keys = given.keys?.length === 0 ? createdKeys(this.history, field).slice(-3) : []
    for (const key of keys) this.history.knownKeys.add(keyOf(user, key))
    const interest = { field, filter: keys.length > 0 ? { keys } : given, children }
    this.interests.set(by, [...(this.interests.get(by) ?? []), interest])
    for (const feature of listFeaturesOf(given)) this.history.count(`filter with ${feature}`)
    this.listen(running, interest)
  }

  unsubscribe(by: string, name: string): void {
    const others = <Each extends Interest>(all: readonly Each[] = []) => all.filter(({ field }) => field !== name)
    this.interests.set(by, others(this.interests.get(by)))
    const running = this.tabs.get(by)
    if (running === undefined) return
    const ends = (each: Subscription) => (each.parent ?? each).field === name
    for (const { end } of running.subscriptions.filter(ends)) end()
    running.subscriptions = running.subscriptions.filter(each => !ends(each))
  }

  resize(running: Running, rows: number): void {
    const { subscriptions, instance } = running
    const stays = (each: Subscription) => (each.parent ?? each).filter.limit === undefined
    running.subscriptions = subscriptions.filter(stays)
    for (const { field, filter, children, parent, handle, end } of subscriptions.filter(each => !stays(each))) {
      end()
      if (parent) continue
      this.listen(running, { field, filter: { ...filter, limit: Math.max(0, filter.limit! + rows) }, children }, handle)
      this.history.count(rows > 0 ? 'raised limit' : 'lowered limit')
    }
    this.interests.set(
      instance.by,
      running.subscriptions.filter(({ parent }) => !parent),
    )
  }

  private listen(running: Running, { field, filter, children }: Interest, resizedFrom?: Subscription['handle']): void {
    const follow = (name: string, query: Query) => {
      const handle = handleOf(running.store, name).rows(query)
      const notified: Subscription['notified'] = { value: handle.value }
      const end = handle.subscribe(value => {
        notified.value = value
        if (this.tabs.get(running.instance.by) === running) this.witness?.observeWindows(running)
      })
      return { field: name, handle, notified, end }
    }
    const list = { ...follow(field, filter), filter, children, resizedFrom }
    running.subscriptions = [...running.subscriptions, list]
    if (children === undefined) return
    const filterFor = (keys: unknown) => (children.by ? { where: { [children.by]: keys } } : { keys }) as Query
    const child: Subscription = {
      ...{ ...follow(children.field, filterFor(list.handle)), parent: list, resizedFrom: undefined },
      get filter() {
        return filterFor([...list.handle.value.value.keys()])
      },
    }
    running.subscriptions = [...running.subscriptions, child]
    this.history.count(`children by ${children.by ? 'a property' : 'their keys'}`)
  }

  /** Records the outcomes of a change's receipt. */
  watch(change: Change, receipt: Receipt, to: Instance): void {
    for (const level of ['accepted', 'all'] as const)
      void receipt.reached(level).then(outcome => {
        const { kind } = outcome
        if (kind === 'unknown') {
          change.isReportedLost ||= /has lost the change/.test(outcome.reason)
          change.isReportedDropped ||= /keeps no record/.test(outcome.reason)
          return
        }
        const isProvisional = hasEdge(this.schedule) && level === 'accepted' && kind === 'ok'
        const reason = kind === 'failed' ? outcome.reason : ''
        if (to.user !== 'server') this.witness?.scan(to.user, 'a receipt', reason)
        change.answers.push({ level, kind, reason, isProvisional, to, atMs: this.world.now() })
        this.history.log(`  ${to.by} is notified: #${change.number} ${level} ${kind}`)
        this.history.count(`receipt ${kind}${to === change.instance ? '' : ' in a later store'}`)
      })
  }

  private fieldsOf(version: number): readonly Field[] {
    return this.schedule.fields.filter(({ since }) => since <= version)
  }

  schemaOf(version: number): object {
    const declared = ({ name, kind, of }: Field) => [name, guarantees[of](kinds[kind]!.type(version))]
    if (!this.schemas.has(version))
      this.schemas.set(version, {
        ...Object.fromEntries(this.fieldsOf(version).map(declared)),
        ...(this.schedule.isApp && actionFields),
      })
    return this.schemas.get(version)!
  }

  /** Lists may name only fields of the server's schema. */
  private permissionsOf(name: string, version: number) {
    if (name === expired) return {}
    const { hasRows, hasSwitches, isApp } = this.schedule
    const { read, write, teams } = this.roleOf(name)
    const user = hasRows ? { name, ...((hasSwitches || isApp) && { id: name }), ...(teams && { teams }) } : name
    const known = (names: readonly string[]) => names.filter(name => name in this.schemaOf(version))
    const history = !this.devices.get(name)?.lacksHistory
    const readable = read && { read: known([...read, ...Object.keys(actionFields)]) }
    return { user, history, write: write ? known(write) : true, ...readable, ...(isApp && { actions: ['work'] }) }
  }

  private async startServer(by: string): Promise<void> {
    const { world, history, serverVersion: version } = this
    const { topology, hasRows } = this.schedule
    const server = this.servers.get(by)!
    const { disk, address, lines } = server
    const schema = this.schemaOf(version)
    const ruleOf = ({ name, kind }: Field) => [
      name,
      ({ user, after }: { user: unknown; after: never }) => {
        checkAuthor(history, user, name)
        return !kinds[kind]!.tokens(after).some(isBad) || `${name} has a bad token`
      },
    ]
    const isLax = topology === 'lax edge' && by !== 'server'
    const ruled = this.fieldsOf(1).filter(({ kind }) => kinds[kind]!.isRuled && !isLax)
    const rowRules = this.fieldsOf(1)
      .filter(({ kind }) => kinds[kind]!.hasRows)
      .map(field => [field.name, mapRulesOf(history, world.now, field, isLax)])
    // An edge needs `forward` to receive all rows. Its server then skips the rules, and calls only `canApply`.
    const isAboveEdge = hasEdge(this.schedule) && by === 'server'
    const canApply = ({ data, value }: { data: readonly string[]; value: Readonly<Record<string, unknown>> }) =>
      !ruled.some(({ name, kind }) => data.includes(name) && kinds[kind]!.tokens(value[name] as never).some(isBad))
    // A store learns only at its next attempt that its disk has space again.
    const lacksSpace = (): boolean =>
      disk.isFull || [...this.closing].some(room => String(Object(room.status().storage).reason).includes(noSpace))
    const common = {
      ...sizeOptions(this.schedule),
      rules: rulesOf(schema as never, Object.fromEntries([...ruled.map(ruleOf), ...rowRules]) as never),
      ...(hasRows && isAboveEdge && { canApply }),
      onError(error: unknown) {
        const hasLostData = history.losses.some(({ isCrash }) => !isCrash)
        // Members never decide differently, unless one has lost its holds.
        const mayDispute = topology === 'relay' || hasLostData
        if (mayDispute && /decided differently/.test(String(error))) history.count(disputed)
        else if (hasLostData && /the room .* has stopped .* has lost data/.test(String(error)))
          history.count('stopped room reported')
        else if (String(error).includes(feedFault)) history.count(feedFault)
        else if (String(error).includes(noSpace) || (Object(error).name === 'StorageError' && lacksSpace()))
          history.count('full disk reported')
        else history.find('error', `${by}: ${errorText(error)}`)
      },
    }
    const instance: Instance = { by, user: 'server', version, survives: true, isLast: this.isEnding, rejections: [] }
    if (!topology.startsWith('rooms')) {
      const members = topology === 'members' ? serversOf(topology) : [topology === 'relay' ? by : 'server']
      const store = await world.open(schema, {
        ...{ ...common, replica: by, members, disk, peers: [address, ...lines], credentials: 'server' },
        ...(topology === 'relay' && { relay: server.relay }),
        onRefused: (peer, reason) => history.log(`  ${by} and ${peer}: refused, ${reason}`),
        onRejected: ({ reason }) => history.log(`  ${by}: onRejected ${reason}`),
        authorize: (_, { name, credentials }) => {
          if (credentials === 'server') return isAboveEdge ? { write: true, ...(hasRows && { forward: true }) } : true
          this.names.set(name, credentials)
          return this.permissionsOf(credentials, version)
        },
      })
      server.running = { instance, version, store: store as unknown as AnyStore }
      return this.onServe?.(by, store)
    }
    const rooms = await world.rooms<unknown>(schema, {
      ...{
        ...common,
        at: address,
        idle: 1000,
        ...(this.schedule.topology === 'rooms' ? { disk } : { bucket: disk }),
        ...(this.schedule.hasFeed && {
          feed: { ...this.table.feed, fields: this.fieldsOf(version).map(({ name }) => name) } as never,
        }),
        ...(this.schedule.isApp && { actions: actionsFor(schema, this.fieldsOf(version), history, world.now) }),
      },
      ...(this.onServe && { onOpen: ({ room, store }) => room === 'doc' && this.onServe!(by, store) }),
      authorize: ({ credentials }) => this.permissionsOf(credentials, version),
    })
    server.running = { instance, version, rooms }
  }

  newInstance(by: string): Instance {
    const { name: user, version, onDemand } = this.devices.get(userOf(by))!
    return {
      by,
      user,
      version,
      onDemand: onDemand?.[version - 1],
      survives: true,
      isLast: this.isEnding,
      rejections: [],
    }
  }

  /** Returns the options that plain stores and room clients share. */
  tabOptions(instance: Instance): OpenOptions {
    const { world, history } = this
    const { by, user, onDemand } = instance
    const device = this.devices.get(user)!
    const refusals = new Set<string>()
    return {
      ...{ name: by, tab: by, credentials: user, aheadMs: device.aheadMs, disk: device.disk },
      ...(this.schedule.hasSwitches && { user, credentials: () => device.credentials }),
      ...sizeOptions(this.schedule),
      ...(onDemand?.[0] && { onDemand }),
      onRefused(peer, reason) {
        if (!refusals.has(reason)) history.log(`  ${by} and ${peer}: refused, ${reason}`)
        refusals.add(reason)
      },
      onRejected: rejection => {
        this.witness?.scan(user, 'a rejection', valueText(rejection))
        if (rejection.rows) return recordLostRows(history, instance, rejection)
        if (rejection.call) return recordReport(history, instance, rejection, world.now())
        instance.rejections.push(rejection.change?.operation)
        const named = history.changes.find(({ operation }) => operation === rejection.change?.operation)
        if (named) named.reasons = [...(named.reasons ?? []), rejection.reason]
        if (named) named.rejection ??= { atMs: world.now(), reason: rejection.reason }
        history.log(`  ${by}: onRejected ${rejection.change?.operation} ${rejection.data}: ${rejection.reason}`)
        history.count('onRejected')
      },
      onError(error) {
        // A tab that closes without the disk reports the changes that it could not save.
        if (!instance.survives) history.count('unsaved changes reported')
        else if (String(error).includes(noSpace)) history.count('full disk reported')
        else if (device.disk.evictions > 0 && /evicted/.test(String(error))) history.count('eviction reported')
        else history.find('error', `${by}: ${errorText(error)}`)
      },
    }
  }

  private async openTab(by: string): Promise<Pick<Running, 'store' | 'instance'> & Partial<Running>> {
    const { name, isNamed, isOnHub, hasRoomClient, lines, channel, browser } = this.devices.get(userOf(by))!
    if (hasRoomClient) return this.clients.enterRoom(by)
    const instance = this.newInstance(by)
    const store = await this.world.open(this.schemaOf(instance.version), {
      ...this.tabOptions(instance),
      ...(isNamed && { replica: name }),
      peers: [
        this.schedule.isApp ? browser : channel,
        ...(isOnHub ? [this.hub] : []),
        ...(lines[Number(by.at(-1)) - 1] ?? []),
      ],
    })
    return { instance, store: store as unknown as AnyStore }
  }

  private async startTab(by: string): Promise<void> {
    const { history } = this
    const device = this.devices.get(userOf(by))!
    const { instance, store, undo = {} } = await this.openTab(by)
    const { version } = instance
    const fields = this.fieldsOf(version)
    const hasUndo = ({ isBounded }: Traits) => !isBounded && !device.lacksUndo
    for (const of of ['eventual', 'causal'] as const) {
      const names = fields.filter(field => field.of === of && hasUndo(kinds[field.kind]!)).map(({ name }) => name)
      if (names.length > 0) undo[of] ??= undoOf(store as never, names as never[], { groupMs: device.undoGroupMs })
    }
    const running: Running = { instance, store, fields, undo, subscriptions: [] }
    this.tabs.set(by, running)
    for (const interest of this.interests.get(by) ?? []) this.listen(running, interest)
    const { witness } = this
    if (witness) store.subscribe(() => void (this.tabs.get(by) === running && witness.observe(running)))
    history.log(`  ${by} is ${store.status().replica}, version ${version}, storage ${store.status().storage.kind}`)
    for (const change of history.changes)
      if (change.instance.by === by) this.watch(change, store.receipt(change.operation as OperationId), instance)
    this.onOpen?.(running)
  }
}

export const feedFault = 'failed call of a feed'

/** After a dispute, the stores must still agree, but a part of a change may remain. */
export const disputed = 'limit: two servers decided differently'

export const errorText = (error: unknown): string =>
  error instanceof Error ? (error.stack ?? error.message).split('\n').slice(0, 5).join('\n') : String(error)
