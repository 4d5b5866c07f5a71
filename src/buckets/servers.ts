/** The state of one `buckets` instance: its servers with their queues, and the admission of calls. */

import type { AdmissionObserver, Timing } from '../core/base/admission'
import {
  type BucketBackend,
  checkedBackend,
  checkedInspection,
  checkedScan,
  deferred,
  type ScanKeys,
} from '../quorum/kv/backend'
import { type BackendQueue, backendQueue } from '../quorum/kv/backend-queue'
import type { KvPlatform } from '../quorum/kv/client'
import { monotonicClock, notify } from '../quorum/kv/cluster'
import { type Gate, gateOf } from '../quorum/kv/gate'

export interface Server extends Pick<BucketBackend, 'inspect' | 'replace' | 'compareAndSet'> {
  readonly name: string
  readonly scanKeys: ScanKeys
  readonly queue: BackendQueue
  /** The buckets that its manifest was seen to cover, each with the generations in which it did. */
  readonly checked: Map<string, Set<string>>
  /** When a write last failed. A full or read-only server still answers reads, but is a bad home. */
  writeFailedMs: number
}

export interface Platform extends KvPlatform {
  readonly observer: AdmissionObserver | undefined
  readonly patienceMs: number
  /** Called when a key had two histories under one writer id. */
  readonly onFork: (key: string) => void
}

/** A call that waits for its turn. */
export interface Waiter extends Timing {
  readonly work: 'read' | 'write'
  /** Resolves at the deadline, and when the call is aborted. */
  readonly closed: Promise<void>
}

/** Returns a call's slots. It may be called several times. */
export type Leave = (isComplete: boolean) => void

export interface Servers extends Platform {
  /** In the caller's order. */
  readonly all: readonly Server[]
  readonly monotonicMs: (reachedMs?: number) => number
  /** Returns false if a server is silent, or has just refused a write. */
  readonly isWell: (server: Server) => boolean
  /**
   * Waits until `needed` servers have room, and resolves to nothing if the call would be too late by then. Changes of
   * one key also wait for each other, because only one could win.
   */
  readonly enter: (waiter: Waiter, needed: number, key: string) => Promise<Leave | undefined>
}

/** How long other servers are preferred after a write has failed. */
const shunnedMs = 5000

export function serversOf(backends: Readonly<Record<string, BucketBackend>>, platform: Platform): Servers {
  const monotonicMs = monotonicClock(platform.now)
  /** One gate for each number of servers, so that calls which need a stalled server do not hold up the rest. */
  const gates = new Map<number, Gate>()
  /** A gate without backends admits one call at a time. It ends with its last call. */
  const keyGates = new Map<string, { readonly gate: Gate; calls: number }>()

  function advance(): void {
    for (const gate of gates.values()) gate.advance()
  }

  const all = Object.entries(backends).map(([name, backend]): Server => {
    const checked = checkedBackend(backend)
    const queue = backendQueue(checked, monotonicMs, advance)
    const functions = {
      ...checkedInspection(backend),
      compareAndSet: checked.compareAndSet,
      scanKeys: checkedScan(backend),
    }
    return { ...functions, name, queue, checked: new Map(), writeFailedMs: -Infinity }
  })
  const queues = new Map(all.map(({ name, queue }) => [name, queue]))

  function isWell({ queue, writeFailedMs }: Server): boolean {
    if (!queue.isSilent()) return monotonicMs() - writeFailedMs >= shunnedMs
    // This sends an occasional probe, without which the server's recovery might go unnoticed.
    queue.inspect()
    return false
  }

  /** Resolves to true when the call has a slot of this gate. */
  function waitAt(gate: Gate, waiter: Waiter): Promise<boolean> {
    const [decided, decide] = deferred<boolean>()
    let isWaiting = true
    function end(hasSlot: boolean): void {
      if (!isWaiting) return
      isWaiting = false
      gate.withdraw(applicant)
      notify(platform, observer => observer.waiting?.(-1, 'kv'))
      decide(hasSlot)
    }
    const applicant = { ...waiter, start: () => end(true), refuse: () => end(false) }
    notify(platform, observer => observer.waiting?.(1, 'kv'))
    void waiter.closed.then(applicant.refuse)
    gate.enqueue(applicant)
    return decided
  }

  async function enter(waiter: Waiter, needed: number, key: string): Promise<Leave | undefined> {
    const gate = gates.get(needed) ?? gateOf(queues, needed, monotonicMs)
    gates.set(needed, gate)
    let turn =
      waiter.work === 'read' ? undefined : (keyGates.get(key) ?? { gate: gateOf(new Map(), 1, monotonicMs), calls: 0 })
    if (turn !== undefined && turn.calls++ === 0) keyGates.set(key, turn)
    const held: (readonly [Gate, sinceMs: number])[] = []
    const leave: Leave = isComplete => {
      for (const [each, sinceMs] of held.splice(0)) {
        each.record(waiter.work, monotonicMs() - sinceMs, isComplete)
        each.leave()
      }
      if (turn !== undefined && --turn.calls === 0) keyGates.delete(key)
      turn = undefined
    }
    for (const each of turn === undefined ? [gate] : [turn.gate, gate]) {
      if (!(each.tryEnter() || (await waitAt(each, waiter)))) return void leave(false)
      held.push([each, monotonicMs()])
    }
    return leave
  }

  return { ...platform, all, monotonicMs, enter, isWell }
}
