/**
 * Pauses the writes of clients while the heap is nearly full. This covers what the estimates of `memory-budget.ts`
 * miss, such as the application's own data.
 *
 * A paused server skips messages that write, and answers the rest. It keeps nothing of them, because a client keeps
 * each write until it has an answer. A connection that has lost one write loses all later ones, so none overtakes
 * another. It is closed when the pause ends, and its client sends them again.
 */

import { DecodeError, type FreeHeap } from '../codec/format'
import type { NodeMessage } from '../protocol/wire/node-message'
import type { OutboxMessage } from '../protocol/wire/outbox-messages'
import type { Connection, Intake } from '../runtime/adapter'
import type { StoreContext } from '../runtime/context'
import type { Plan } from '../runtime/plan'
import type { Clock } from '../runtime/platform'
import type { AnyCrdt } from '../types/contract'
import { decodeOnTrial, encodedIn, isWrite } from './client-writes'
import { type HeapGauge, heapAdvice } from './heap'

export interface IntakeHost {
  readonly gauge: HeapGauge
  readonly plan: Plan
  readonly clock: Clock
  readonly closeUnused: () => void
  /** Returns the open connections to the rooms of this process. */
  readonly connections: () => Iterable<Connection>
  readonly onError: (error: unknown) => void
}

export interface ServerIntake {
  /** Bounds the decoding of one message. */
  readonly heap: FreeHeap
  readonly of: (context: StoreContext) => Intake
  /** Returns true if a client may open a room with so many stored bytes. */
  readonly hasRoomFor: (storedBytes: number) => boolean
  readonly stop: () => void
}

/** The shares of the old space at which writes pause, at which decoding ends, and at which no room opens. */
const pauseShare = 0.75
const decodeShare = 0.85
const openShare = 0.95
/** The memory of one encoded byte: at most, and in a validator's copies of objects with numeric keys. */
const decodedTimes = 128
const copiedTimes = 4096
const checkMs = 1000

const nearlyFull = 'rooms: the heap is nearly full, so the changes of clients stay pending until memory is free.'

const hasValidator = (type: AnyCrdt): boolean =>
  'schema' in type || type.lens !== undefined || type.children.some(([, child]) => hasValidator(child))

const isFollow = (message: NodeMessage): boolean => (message as Partial<OutboxMessage>).body?.kind === 'follow'

/** The schema keeps the limits of its last store. So these must not share a closure with the server. */
const freeHeap = (gauge: HeapGauge, plan: Plan): FreeHeap => ({
  fits: bytes => gauge.fits(bytes, decodeShare),
  hasValidators: plan.fields.some(({ type }) => hasValidator(type)),
})

export function serverIntake({ gauge, plan, clock, closeUnused, connections, onError }: IntakeHost): ServerIntake {
  const heap = freeHeap(gauge, plan)
  /** The connections that have lost a write. */
  const behind = new WeakSet<Intake>()
  /** Set during a pause. */
  let cancelCheck: (() => void) | undefined

  function wait(): void {
    cancelCheck = clock.after(checkMs, check, false)
  }

  function check(): void {
    if (!gauge.fits(0, pauseShare)) {
      wait()
      closeUnused()
      return
    }
    cancelCheck = undefined
    for (const connection of connections())
      if (connection.intake && behind.has(connection.intake))
        connection.close('the server takes changes again', 'ended')
  }

  function admitWrite(intake: Intake): boolean {
    if (behind.has(intake)) return false
    if (cancelCheck === undefined) {
      if (gauge.fits(0, pauseShare)) return true
      wait()
      onError(new Error(`${nearlyFull} ${heapAdvice()}`))
    }
    behind.add(intake)
    return false
  }

  function admit(intake: Intake, message: NodeMessage): boolean {
    // After a skipped repair, the answer to `follow` would make the client give up what the server has lost.
    return isWrite(message) ? admitWrite(intake) : !(isFollow(message) && behind.has(intake))
  }

  /** Throws `DecodeError` unless the strong or quorum data of a message fits. Its parts decode it without a bound. */
  function checkEncoded(context: StoreContext, from: string, message: NodeMessage): void {
    const encoded = encodedIn(message)
    const bytes = encoded.reduce((sum, part) => sum + part.bytes.length, 0)
    if (bytes === 0 || gauge.fitsEasily(copiedTimes * bytes, decodeShare)) return
    const unreadBytes = decodeOnTrial(context, from, encoded, heap)
    if (unreadBytes > 0 && !heap.fits(decodedTimes * unreadBytes))
      throw new DecodeError('limit', 0, "data that fits into the server's free memory", `${unreadBytes} bytes`)
  }

  return {
    heap,
    of(context) {
      const intake: Intake = {
        admit: message => admit(intake, message),
        admitNow(message, from) {
          if (!admit(intake, message)) return false
          checkEncoded(context, from, message)
          return true
        },
        admitWrite: () => admitWrite(intake),
        stop: () => void behind.add(intake),
      }
      return intake
    },
    hasRoomFor: bytes => gauge.fits(0, pauseShare) || gauge.fits(decodedTimes * bytes, openShare),
    stop: () => cancelCheck?.(),
  }
}
