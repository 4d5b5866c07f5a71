/**
 * Tracks the other processes of a cluster: their addresses, whether they are alive, and which rooms they own.
 *
 * A process is known only from its notices, so one that uses another engine is never contacted. Timeouts are counted in
 * timer ticks, so a pause of this process does not count.
 */

import { createHmac, type ECDH, timingSafeEqual } from 'node:crypto'
import type { Clock } from '../../store/platform'
import { storageFailure } from '../errors'
import { type Signal, signal, within } from '../waiting'
import type { Notice, Notices } from './notices'
import type { Profile } from './profile'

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
      const [right, given] = [Buffer.from(sign(process, text)), Buffer.from(signature)]
      return right.length === given.length && timingSafeEqual(right, given)
    },
  }
}
