/**
 * Shares rooms between processes through an engine. Each room is open in one process, its owner, and the rest forward
 * to it.
 *
 * A process that wants a room asks the owner to save and close it, and replaces only an unresponsive owner. That is
 * safe even if the owner is alive, since its next write finds the new claim (`room-log.ts`). Notices about owners are
 * only hints.
 *
 * The *engine* is the database or broker that the processes share. A *claim* is the entry in a room's stream with which
 * a process takes ownership. It has a unique key.
 */

import { createECDH, randomBytes } from 'node:crypto'
import { show } from '../../core/base/error'
import { lostWrites } from '../../core/base/protocol'
import { type Storage, StorageError } from '../../runtime/adapter'
import type { RelayEngine } from '../../runtime/engine-adapter'
import { isVote } from '../../runtime/persistence/disk'
import type { Plan } from '../../runtime/plan'
import type { Clock } from '../../runtime/platform'
import type { Entrance } from '../entrance'
import { storageFailure } from '../errors'
import { claimRoom } from '../log-storage'
import { deletedRoom, streamPrefix } from '../names'
import type { ClientFilter, RoomServerOptions } from '../options'
import { isEmpty, revisionIn } from '../records'
import type { Opener } from '../registry'
import type { Room } from '../room'
import { isRemoved, type LogSource, loadMs, readLog } from '../room-log'
import type { RoomSession } from '../saved-storage'
import { ignore, signal, sleep, within } from '../scheduling'
import { type Backend, replaceIn, rewriteIn } from '../storages'
import { type Forwarded, type Forwarder, later, notOwner, otherProcess, remoteRoom } from './forward'
import { type Notice, notices, outranks, profileOf } from './notices'
import { owners, type Process, processes, silentTicks, suspectTicks, tickMs } from './processes'

export interface Cluster extends Backend {
  /** The id of this process. */
  readonly self: string
  /** Rejects if the first notice fails. It is then repeated until the engine takes it. */
  readonly joined: Promise<unknown>
  /** Repeats the write behind `joined`. */
  readonly joinAgain: () => Promise<void>
  /** Resolves to the storage of a room that this process now owns, or to the room in another process. */
  readonly open: (name: string, evict: () => void, opener: Opener) => Promise<Storage | Room>
  /** Returns the status that refuses a forwarded request, or undefined to accept it. */
  readonly screen: (room: string, request: Forwarded) => number | undefined
  readonly isAlive: (process: string) => Promise<boolean>
  /** Makes the other processes reauthorize the matching clients. */
  readonly reauthorize: (filter: ClientFilter) => Promise<void>
  /** Returns why the engine cannot be used now. */
  readonly problem: () => string | undefined
  /** Announces the shutdown, so that other processes wait for this one to hand over its rooms. */
  readonly beginClosing: () => Promise<unknown>
  readonly close: () => Promise<void>
}

export interface ClusterHost {
  readonly options: RoomServerOptions
  readonly plan: Plan
  readonly engine: RelayEngine
  readonly clock: Clock
  readonly entrance: Pick<Entrance, 'url' | 'listenApart'>
  /** Saves and closes a room. */
  readonly retire: (room: string) => Promise<void>
  readonly reauthorizeHere: (filter: ClientFilter) => void
  readonly tookOver: () => void
  /** Reports why a room stops when it opens. */
  readonly reportStop: (error: Error, room: string) => void
  readonly onError: (error: unknown, room?: string) => void
}

/** A room that this process has, or is claiming. */
interface Own {
  key: string
  /** Set while the room is open. */
  session?: RoomSession
  readonly evict: () => void
}

/** How long a new process waits for the running ones to announce their rooms. */
const announceMs = 200
/** A handover may take a minute. */
const handoverTicks = 120
const lastNoticeMs = 2000
const reserveMs = 5000

export function cluster(host: ClusterHost): Cluster {
  const { engine, clock, entrance, onError } = host
  const prefix = streamPrefix(host.options.path)
  const sourceOf = (name: string): LogSource => ({ engine, clock, stream: prefix + name })
  const self = randomBytes(12).toString('hex')
  const keys = createECDH('prime256v1')
  const profile = profileOf(host.options, host.plan, clock.wallMs(), keys.generateKeys().toString('base64url'))
  const own = new Map<string, Own>()
  const known = owners(clock)
  const peers = processes(() => board, clock, keys)
  const forwarder: Forwarder = { self, clock, processes: peers, pipes: new Map() }
  const board = notices({
    ...sourceOf('~notices'),
    self,
    hello: { kind: 'hello', profile },
    receive,
    missed,
  })
  const announced = board.joined.then(
    async hasOthers => hasOthers && within(clock, announceMs, signal().promise),
    ignore,
  )
  const startedMs = clock.monotonicMs()
  /** The URL of this process. It is set at its first claim. */
  let address: string | null = null
  let claims = 0
  let isClosing = false
  /** Reserves the streams that a deletion needs, before rooms take them all. Each hello of this process tries it. */
  let reserved: Promise<unknown> | undefined

  const postAlive = (): void => board.post({ kind: 'alive', profile, address })

  /** An engine that is down must not delay the shutdown. */
  const sendLast = async (kind: 'closing' | 'left'): Promise<unknown> =>
    board.problem() ?? within(clock, lastNoticeMs, board.send({ kind }).catch(ignore))

  function receive(notice: Notice, from: string): void {
    if (notice.kind === 'hello') {
      if (from === self) reserved = engine.remover?.reserve([prefix + deletedRoom], { deadlineMs: reserveMs })
      postAlive()
      for (const [room, { key, session }] of own) if (session) board.post({ kind: 'owns', room, key })
    }
    known.receive(notice, from === self)
    if (from === self) return
    peers.receive(notice, from)
    if (notice.kind === 'reauthorize') host.reauthorizeHere(notice.filter)
    else if (notice.kind === 'ask' && notice.to === self) void answer(notice.shared)
    else if (notice.kind === 'want' && processOf(notice.key) === self) giveUp(notice)
    else if (notice.kind === 'moved' && own.get(notice.room)?.key === notice.key) lose(notice.room)
  }

  async function answer(shared: string | null): Promise<void> {
    if (shared !== null && shared === address)
      address = await entrance.listenApart().catch(error => {
        onError(error)
        return shared
      })
    postAlive()
  }

  /** An empty write shows whether the engine still has a room, and whether this process still owns it. */
  function missed(): void {
    host.reauthorizeHere({})
    for (const { session } of own.values()) session?.write([]).catch(ignore)
  }

  function giveUp({ room, key, isUnreachable }: Extract<Notice, { kind: 'want' }>): void {
    if (own.get(room)?.key !== key) board.post({ kind: 'closed', room, key, revision: 0 })
    else if (isUnreachable && !isClosing) {
      const hint = `Another process cannot reach this one at ${address}. Check the network, or set address.`
      onError(
        new Error(`rooms: this process hands over the room ${show(room)}, and its clients reconnect. ${hint}`),
        room,
      )
    }
    if (own.get(room)?.key === key) void host.retire(room)
  }

  function lose(room: string, why = 'Another process took it over, because this one was silent for too long.'): void {
    const lost = own.get(room)
    if (lost?.session === undefined) return
    own.delete(room)
    onError(new Error(`rooms: this process has lost the room ${show(room)}, and its clients reconnect. ${why}`), room)
    lost.evict()
  }

  /**
   * Resolves to the process that keeps a room. Otherwise it resolves to undefined once the owner has closed the room or
   * is dead.
   */
  async function keeperOf(
    room: string,
    key: string,
    at: string | undefined,
    isForced: boolean,
  ): Promise<Process | undefined> {
    const id = processOf(key)
    if (id === undefined || id === self) return undefined
    const owner = peers.get(id)
    // A live process would have answered this process's `hello` by now. A silent one with this same address is probably
    // its predecessor.
    const isSuspect =
      owner.profile === undefined && (at === address || clock.monotonicMs() - startedMs > silentTicks * tickMs)
    while (!owner.isDead && (owner.profile === undefined || owner.address === undefined))
      await peers.answers(owner, isSuspect ? suspectTicks : silentTicks)
    if (owner.isDead || owner.profile === undefined) return undefined
    const failure = known.failureOf(room, key)
    if (!isForced && !failure && !owner.isClosing && !outranks(profile, owner.profile)) return owner
    await requestHandover(room, key, owner, failure === 'unreachable')
    return undefined
  }

  async function requestHandover(room: string, key: string, owner: Process, isUnreachable: boolean): Promise<void> {
    const closed = known.closing(key)
    try {
      for (let tick = 0; tick < handoverTicks && !board.problem(); tick++) {
        if (tick % 4 === 0) board.post({ kind: 'want', room, key, isUnreachable: isUnreachable && tick === 0 })
        const ticks = isUnreachable && tick === 0 && !owner.isClosing ? suspectTicks : silentTicks
        const isDone = peers.answers(owner, ticks).then(async isAlive => !isAlive || sleep(clock, tickMs))
        if (await Promise.race([closed.promise, isDone])) return
      }
    } finally {
      closed.end()
    }
    throw storageFailure(
      `rooms: the process at ${owner.address} has not handed over ${show(room)}. ` +
        `${board.problem() ?? 'Check its log.'}`,
    )
  }

  /** Streams stay while a process runs that would not notice their removal. */
  async function mayRemove(): Promise<boolean> {
    const older = peers.all().filter(each => each.profile !== undefined && !each.profile.knowsRemoval)
    const areAlive = await Promise.all(older.map(each => peers.answers(each, silentTicks).catch(() => true)))
    return !areAlive.includes(true)
  }

  /**
   * Resolves to the session of a room, or to the key of the claim that keeps it.
   *
   * @param ignoresLoss true if the caller replaces the data, or accepts its loss.
   */
  async function claim(
    room: string,
    evict: () => void,
    { isForced = false, identity }: Opener,
    ignoresLoss = isForced,
  ): Promise<RoomSession | string> {
    await announced
    await known.handedOver(room)
    if (address === null) {
      address = entrance.url()
      postAlive()
    }
    const hint = known.keyOf(room)
    if (hint !== undefined && (await keeperOf(room, hint, undefined, isForced))) return hint
    const mine: Own = { key: '', evict }
    let isTakeover = hint !== undefined
    const drop = (): boolean => own.get(room) === mine && own.delete(room)
    const revision = known.revisionOf(room)
    const won = await claimRoom({
      ...sourceOf(room),
      identity,
      revision,
      replaces: hint ?? '',
      next() {
        mine.key = `${self}.${++claims}`
        own.set(room, mine)
        return { key: mine.key, address: address as string }
      },
      async mayReplace({ key, address: at }) {
        drop()
        isTakeover = true
        return (await keeperOf(room, key, at, isForced)) === undefined
      },
      mayRemove,
      won({ key }, before) {
        // Notify the previous owner. It would otherwise keep serving its clients until its next write.
        if (before !== undefined) board.post({ kind: 'moved', room, key: before.key })
        board.post({ kind: 'owns', room, key })
      },
      lost: why =>
        own.get(room) === mine && lose(room, (why as StorageError).code === 'locked' ? undefined : why.message),
      closed(records) {
        drop()
        board.post({
          kind: 'closed',
          room,
          key: mine.key,
          revision: [...records.keys()].some(isVote) ? revisionIn(records) : 0,
        })
      },
      onError(error) {
        // Send a heartbeat, whose result shows if the engine accepts any writes.
        postAlive()
        onError(error, room)
      },
    }).catch(error => {
      drop()
      throw error
    })
    if ('key' in won) return won.key
    mine.session = won
    if (isTakeover && !isForced) host.tookOver()
    if (revisionIn(won.records) >= revision || ignoresLoss) return won
    const remedy = 'Its strong and quorum fields stop until you restore it, or call members.acceptLoss() on its store.'
    host.reportStop(
      new StorageError('damaged', `${engine.label} has lost data of the closed room ${show(room)}. ${remedy}`),
      room,
    )
    await won
      .write([{ key: lostWrites, value: new Uint8Array() }])
      .catch(error => won.close().then(() => Promise.reject(error)))
    return won
  }

  return {
    self,
    joined: board.joined.finally(() => reserved),
    joinAgain: board.joinAgain,
    problem: board.problem,
    async open(room, evict, opener) {
      const won = await claim(room, evict, opener)
      if (typeof won !== 'string') return storageOf(won, engine.label)
      const owner = peers.get(processOf(won) as string)
      return remoteRoom(forwarder, room, owner, isUnreachable =>
        known.failed(room, won, isUnreachable ? 'unreachable' : 'gone'),
      )
    },
    read: async room => ({ records: await readLog(sourceOf(room)) }),
    replace: async (room, ...rest) =>
      replaceIn((await claim(room, ignore, { isForced: true })) as RoomSession, ...rest),
    rewrite: async (room, replacement) =>
      rewriteIn((await claim(room, ignore, { isForced: true }, false)) as RoomSession, engine.label, replacement),
    names: engine.inspector && (() => streamsIn(engine, prefix)),
    isVacant: engine.remover && (room => isVacant(sourceOf(room))),
    screen(room, { from, to, signed, signature }) {
      if (to !== self) return otherProcess
      const isSigned = peers.verify(from, signed, signature)
      if (isSigned !== true) return isSigned === undefined ? later : 403
      return own.has(room) && !isClosing ? undefined : notOwner
    },
    isAlive: async id => peers.answers(peers.get(id), silentTicks),
    reauthorize: filter => board.send({ kind: 'reauthorize', filter }),
    async beginClosing() {
      isClosing = true
      await sendLast('closing')
    },
    async close() {
      await sendLast('left')
      board.stop()
      await engine.close()
    },
  }
}

/** Returns undefined for the key of release 0.1, which cannot serve today's clients. */
const processOf = (key: string): string | undefined => (key.includes('.') ? key.split('.')[0] : undefined)

/** Wraps the session of a claimed room as a storage, which can be opened only once. */
function storageOf(session: RoomSession, label: string): Storage {
  let isUsed = false
  return {
    label,
    async open() {
      if (isUsed) throw new StorageError('locked', `${label}: this process no longer owns the room.`)
      isUsed = true
      return session
    },
  }
}

async function isVacant(source: LogSource): Promise<boolean> {
  return (await isRemoved(source)) && readLog(source).then(isEmpty, () => false)
}

async function streamsIn({ inspector, label }: RelayEngine, prefix: string): Promise<readonly string[]> {
  const found = await inspector?.streams(prefix, { deadlineMs: loadMs })
  if (found?.kind !== 'ok') throw storageFailure(`${label} cannot list the rooms: ${found?.reason}`)
  return found.value.map(stream => stream.slice(prefix.length))
}
