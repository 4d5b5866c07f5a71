// The stores of a schedule: one server or room, and the tabs of its users. It starts and ends them, and records what
// they report.

import { causal, eventual, type OperationId } from 'meldkit'
import { type UndoHandle, undoOf } from 'meldkit/edit'
import type { RoomServer } from 'meldkit/rooms'
import { type Receipt, rulesOf, type Store } from 'meldkit/store'
import type { Disk } from '../world/disk'
import type { Channel, Line } from '../world/network'
import type { World } from '../world/world'
import { type Change, type History, type Life, rolesOf } from './history'
import { kinds } from './kinds'
import type { DataClass, Field, Role, Schedule, User } from './schedule'
import { isBad } from './tokens'

/** A store whose fields are known only at run time. */
export type AnyStore = Pick<Store<unknown>, 'status' | 'receipt' | 'synced' | 'close' | 'permit'> & {
  readonly transaction: (of: DataClass, recipe: (edits: Record<string, never>) => void) => Receipt
}

interface Handle {
  readonly value: never
  readonly change: (recipe: (edit: never) => void) => Receipt
}

export const handleOf = (store: AnyStore, field: string): Handle => Reflect.get(store, field)

export interface Running {
  readonly life: Life
  readonly store: AnyStore
  readonly fields: readonly Field[]
  readonly undo: Partial<Record<DataClass, UndoHandle>>
}

export interface Device extends User {
  readonly disk: Disk
  readonly line: Line
  readonly channel: Channel
  version: number
}

export const userOf = (by: string): string => by.split(' ')[0]!
export const hasServerConnection = (by: string): boolean => !by.endsWith(' 3')

const guarantees = { eventual, causal }

export class Cluster {
  readonly devices: ReadonlyMap<string, Device>
  readonly tabs = new Map<string, Running>()
  /** The disk of the server. */
  disk: Disk
  serverVersion = 1
  isEnding = false
  private server: { readonly life: Life; readonly store?: AnyStore; readonly rooms?: RoomServer<unknown> } | undefined
  private readonly address
  private readonly schemas = new Map<number, object>()
  /** The user behind each replica name that has connected. */
  private readonly names = new Map<string, string>()

  constructor(
    private readonly world: World,
    private readonly schedule: Schedule,
    private readonly history: History,
  ) {
    this.address = world.address()
    this.disk = world.disk()
    const device = (user: User): Device => ({
      ...user,
      ...{ disk: world.disk(), line: this.address.line(), channel: world.channel(), version: 1 },
    })
    this.devices = new Map(schedule.users.map(user => [user.name, device(user)]))
    for (const { name, role } of schedule.users) history.grants.push({ user: name, role, fromMs: 0 })
  }

  roleOf(user: string): Role {
    return rolesOf(this.history, user, this.world.now()).at(-1)!
  }

  isRunning(by: string): boolean {
    return by === 'server' ? this.server !== undefined : this.tabs.has(by)
  }

  async start(by: string): Promise<void> {
    if (this.isRunning(by)) return
    this.history.log(`${by} starts`)
    await (by === 'server' ? this.startServer() : this.startTab(by))
  }

  async end(by: string, how: 'close' | 'leave' | 'crash'): Promise<void> {
    if (!this.isRunning(by)) return
    const { world, history } = this
    const { life, store, rooms } = by === 'server' ? this.server! : { ...this.tabs.get(by)!, rooms: undefined }
    const storage = store?.status().storage.kind ?? 'open'
    history.log(`${by}: ${how}, storage ${storage}`)
    history.count(`${by === 'server' ? 'server' : 'client'} ${how}`)
    life.survives = how !== 'crash' && storage === 'open'
    if (how === 'close') await world.close((rooms ?? store)!)
    else world[how]((rooms ?? store)!)
    if (by !== 'server') this.tabs.delete(by)
    else this.server = undefined
    if (by === 'server' && how === 'crash')
      history.losses.push({ atMs: world.now(), keptMs: world.now(), isCrash: true })
    // The lock is free a moment later.
    await world.pass(2)
  }

  /** Calls `use` with a running store. A room stays open only meanwhile. */
  async with<T>(by: string, use: (running: Running) => T | Promise<T>): Promise<T> {
    await this.start(by)
    if (by !== 'server') return use(this.tabs.get(by)!)
    const { life, store, rooms } = this.server!
    const room = rooms && ((await this.world.wait(rooms.open('doc'))) as unknown as AnyStore)
    const result = await use({ life, store: (room ?? store)!, fields: this.fieldsOf(this.serverVersion), undo: {} })
    room?.close().catch(error => this.history.find('error', `closing the room: ${error}`))
    return result
  }

  async permit(user: string, role: Role): Promise<void> {
    this.history.grants.push({ user, role, fromMs: this.world.now() })
    const { store, rooms } = this.server ?? {}
    await rooms?.reauthorize({ user })
    for (const [name, owner] of this.names)
      try {
        if (owner === user) store?.permit(name, this.permissionsOf(user))
      } catch (error) {
        if (!/no peer .* is connected/.test(String(error))) throw error
      }
  }

  /** Records what a receipt says about a change. */
  watch(change: Change, receipt: Receipt, to: Life): void {
    for (const level of ['accepted', 'all'] as const)
      void receipt.reached(level).then(({ kind }) => {
        if (kind === 'unknown') return
        change.answers.push({ level, kind, to, atMs: this.world.now() })
        this.history.log(`  ${to.by} is told: #${change.number} ${level} ${kind}`)
        this.history.count(`receipt ${kind}${to === change.life ? '' : ' in a later store'}`)
      })
  }

  private fieldsOf(version: number): readonly Field[] {
    return this.schedule.fields.filter(({ since }) => since <= version)
  }

  private schemaOf(version: number): object {
    const declared = ({ name, kind, of }: Field) => [name, guarantees[of](kinds[kind]!.type(version))]
    if (!this.schemas.has(version)) this.schemas.set(version, Object.fromEntries(this.fieldsOf(version).map(declared)))
    return this.schemas.get(version)!
  }

  /** Lists may name only fields of the server's schema. */
  private permissionsOf(user: string) {
    const { read, write } = this.roleOf(user)
    const known = (names: readonly string[]) => names.filter(name => name in this.schemaOf(this.serverVersion))
    return { user, write: write ? known(write) : true, ...(read && { read: known(read) }) }
  }

  private async startServer(): Promise<void> {
    const { world, history, disk } = this
    const schema = this.schemaOf(this.serverVersion)
    const ruleOf = ({ name, kind }: Field) => [
      name,
      ({ after }: { after: never }) => !kinds[kind]!.tokens(after).some(isBad) || `${name} has a bad token`,
    ]
    const ruled = this.fieldsOf(1).filter(({ kind }) => kinds[kind]!.isRuled)
    const common = {
      rules: rulesOf(schema as never, Object.fromEntries(ruled.map(ruleOf)) as never),
      onError: (error: unknown) => history.find('error', `server: ${errorText(error)}`),
    }
    const life: Life = { by: 'server', user: 'server', survives: true, isLast: this.isEnding, rejections: [] }
    if (this.schedule.topology === 'server') {
      const store = await world.open(schema, {
        ...{ ...common, replica: 'server', members: ['server'], disk, peers: [this.address] },
        authorize: (_, { name, credentials }) => {
          this.names.set(name, credentials)
          return this.permissionsOf(credentials)
        },
      })
      this.server = { life, store: store as unknown as AnyStore }
      return
    }
    const rooms = await world.rooms<unknown>(schema, {
      ...{
        ...common,
        at: this.address,
        idle: 1000,
        ...(this.schedule.topology === 'rooms' ? { disk } : { bucket: disk }),
      },
      authorize: ({ credentials }) => this.permissionsOf(credentials),
    })
    this.server = { life, rooms }
  }

  private async startTab(by: string): Promise<void> {
    const { world, history } = this
    const { name: user, isNamed, aheadMs, undoGroupMs, disk, line, channel, version } = this.devices.get(userOf(by))!
    const life: Life = { by, user, survives: true, isLast: this.isEnding, rejections: [] }
    const refusals = new Set<string>()
    const store = (await world.open(this.schemaOf(version), {
      ...{ name: by, tab: by, credentials: user, aheadMs, disk, ...(isNamed && { replica: user }) },
      peers: hasServerConnection(by) ? [channel, line] : [channel],
      onRefused(peer, reason) {
        if (!refusals.has(reason)) history.log(`  ${by} and ${peer}: refused, ${reason}`)
        refusals.add(reason)
      },
      onRejected(rejection) {
        life.rejections.push(rejection.change?.operation)
        history.log(`  ${by}: onRejected ${rejection.change?.operation} ${rejection.data}: ${rejection.reason}`)
        history.count('onRejected')
      },
      onError(error) {
        // A tab that closes without the disk reports the changes that it could not save.
        if (!life.survives) history.count('unsaved changes reported')
        else history.find('error', `${by}: ${errorText(error)}`)
      },
    })) as unknown as AnyStore
    const fields = this.fieldsOf(version)
    const undo: Running['undo'] = {}
    for (const of of ['eventual', 'causal'] as const) {
      const names = fields.filter(field => field.of === of && !kinds[field.kind]!.isBounded).map(({ name }) => name)
      if (names.length > 0) undo[of] = undoOf(store as never, names as never[], { groupMs: undoGroupMs })
    }
    this.tabs.set(by, { life, store, fields, undo })
    history.log(`  ${by} is ${store.status().replica}, version ${version}, storage ${store.status().storage.kind}`)
    for (const change of history.changes)
      if (change.life.by === by) this.watch(change, store.receipt(change.operation as OperationId), life)
  }
}

export const errorText = (error: unknown): string =>
  error instanceof Error ? (error.stack ?? error.message).split('\n').slice(0, 5).join('\n') : String(error)
