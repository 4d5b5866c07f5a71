/**
 * Tracks the other processes of a cluster: their addresses, whether they are alive, and which rooms they own.
 *
 * A process is known only from its notices, so one that uses another engine is never contacted. Timeouts are counted in
 * timer ticks, so a pause of this process does not count.
 *
 * A *claim* is the entry in a room's stream with which a process takes ownership. It has a unique key.
 */

import { createHmac, type ECDH, timingSafeEqual } from 'node:crypto'
import type { Clock } from '../../runtime/platform'
import { storageFailure } from '../errors'
import { type Signal, signal, within } from '../scheduling'
import type { Notice, Notices, Profile } from './notices'

/** The cause of a failed forward: the owner no longer has the room, or its port did not answer. */
export type Failure = 'gone' | 'unreachable'

export interface Owners {
  readonly receive: (notice: Notice, isOwn: boolean) => void
  /** Returns the key of the claim that another process has announced last. */
  readonly keyOf: (room: string) => string | undefined
  /** Returns the revision at which a room with strong data was closed, or 0. */
  readonly revisionOf: (room: string) => number
  readonly failed: (room: string, key: string, failure: Failure) => void
  readonly failureOf: (room: string, key: string) => Failure | undefined
  /** Returns a promise for the notice that a claim is closed. Call `end` afterwards. */
  readonly closing: (key: string) => { readonly promise: Promise<true>; readonly end: () => void }
  /**
   * Resolves once no other process is taking a room over. Without that wait, the old owner would claim it again first.
   */
  readonly handedOver: (room: string) => Promise<void> | undefined
}

/** How long a room is left to the process that has asked for it last. */
const wantedMs = 5000
/** How many closed rooms are remembered. */
const revisionsMax = 100_000

export function owners(clock: Clock): Owners {
  const claims = new Map<string, { readonly key: string; readonly isOwn?: boolean; readonly failure?: Failure }>()
  const revisions = new Map<string, number>()
  const awaited = new Map<string, Signal<true>>()
  const wanted = new Map<string, Signal & { readonly cancel: () => void }>()

  function endWant(room: string): void {
    wanted.get(room)?.cancel()
    wanted.get(room)?.resolve()
    wanted.delete(room)
  }

  function remember(room: string, revision: number): void {
    const highest = Math.max(revision, revisions.get(room) ?? 0)
    revisions.delete(room)
    revisions.set(room, highest)
    if (revisions.size > revisionsMax) revisions.delete(revisions.keys().next().value as string)
  }

  return {
    receive(notice, isOwn) {
      if (!('room' in notice)) return
      const { room, key } = notice
      const isCurrent = claims.get(room)?.key === key
      if (notice.kind === 'owns' && !isCurrent) {
        claims.set(room, { key, isOwn })
        endWant(room)
      } else if (notice.kind === 'closed') {
        if (isCurrent) claims.delete(room)
        if (notice.revision > 0) remember(room, notice.revision)
        awaited.get(key)?.resolve(true)
      } else if (notice.kind === 'want' && isCurrent && !isOwn) {
        const before = wanted.get(room)
        before?.cancel()
        wanted.set(room, { ...(before ?? signal()), cancel: clock.after(wantedMs, () => endWant(room), false) })
      }
    },
    keyOf: room => (claims.get(room)?.isOwn ? undefined : claims.get(room)?.key),
    revisionOf: room => revisions.get(room) ?? 0,
    failed(room, key, failure) {
      if ((claims.get(room)?.key ?? key) === key) claims.set(room, { key, failure })
    },
    failureOf: (room, key) => (claims.get(room)?.key === key ? claims.get(room)?.failure : undefined),
    closing(key) {
      const closed = signal<true>()
      awaited.set(key, closed)
      return { promise: closed.promise, end: () => void awaited.delete(key) }
    },
    handedOver: room => wanted.get(room)?.promise,
  }
}

export interface Process {
  readonly id: string
  /** Undefined until it has answered. */
  profile?: Profile | undefined
  address?: string | undefined
  isClosing: boolean
  /** True after it has left or timed out, until its next message. */
  isDead: boolean
  /** Resolves at its next message, or when it is declared dead. */
  next?: Signal<true> | undefined
  /** The ping that it has not answered yet. */
  asked?: Promise<void> | undefined
  secret?: Buffer | undefined
}

export interface Processes {
  readonly get: (id: string) => Process
  readonly all: () => readonly Process[]
  /** Records a notice of another process. */
  readonly receive: (notice: Notice, from: string) => void
  /** Records that a process has responded. */
  readonly markAlive: (process: Process) => void
  /**
   * Asks a process through the engine. Resolves to false if it is silent for so many ticks, and it then counts as dead.
   *
   * @param shared an address of it at which another process has answered.
   * @throws StorageError if the engine is down, since silence means nothing then.
   */
  readonly answers: (process: Process, ticks: number, shared?: string) => Promise<boolean>
  /** Signs a text with the secret that this process shares with `process`. */
  readonly sign: (process: Process, text: string) => string
  /** Returns undefined if the process is unknown. */
  readonly verify: (id: string, text: string, signature: string) => boolean | undefined
}

export const tickMs = 500
/** A process counts as dead after 5 s of silence, or after 1 s if there is other evidence. */
export const silentTicks = 10
export const suspectTicks = 2
/** How many dead processes are remembered. */
const deadMax = 1000

export function processes(notices: () => Notices, clock: Clock, keys: ECDH): Processes {
  const all = new Map<string, Process>()

  function get(id: string): Process {
    const known = all.get(id)
    if (known !== undefined) return known
    const dead = [...all.values()].filter(({ isDead }) => isDead)
    for (const old of dead.slice(0, -deadMax)) all.delete(old.id)

    const process: Process = { id, isClosing: false, isDead: false }
    all.set(id, process)
    return process
  }

  function setDead(process: Process, isDead: boolean): void {
    process.next?.resolve(true)
    process.next = process.asked = undefined
    process.isDead = isDead
  }

  function sign(process: Process, text: string): string {
    process.secret ??= keys.computeSecret(Buffer.from((process.profile as Profile).publicKey, 'base64url'))
    return createHmac('sha256', process.secret).update(text).digest('base64url')
  }

  return {
    get,
    all: () => [...all.values()],
    sign,
    markAlive: process => setDead(process, false),
    receive(notice, from) {
      const process = get(from)
      if ('profile' in notice) process.profile = notice.profile
      if (notice.kind === 'alive') process.address = notice.address ?? undefined
      process.isClosing ||= notice.kind === 'closing'
      setDead(process, notice.kind === 'left')
    },
    async answers(process, ticks, shared) {
      if (process.isDead) return false
      process.next ??= signal()
      const { next } = process
      if (shared !== undefined) process.asked = undefined
      process.asked ??= notices().send({ kind: 'ask', to: process.id, shared: shared ?? null })
      await Promise.race([process.asked, next.promise]).catch(error => {
        process.asked = undefined
        throw error
      })
      for (let tick = 0; tick < ticks; tick++) if (await within(clock, tickMs, next.promise)) return !process.isDead
      const problem = notices().problem()
      process.asked = undefined
      if (problem !== undefined) throw storageFailure(`rooms: the engine is down. ${problem}`)
      setDead(process, true)
      return false
    },
    verify(id, text, signature) {
      const process = all.get(id)
      if (process?.profile === undefined) return undefined
      const right = Buffer.from(sign(process, text))
      const given = Buffer.from(signature)
      return right.length === given.length && timingSafeEqual(right, given)
    },
  }
}
