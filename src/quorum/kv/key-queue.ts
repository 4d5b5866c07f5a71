/** Runs one client's calls on one key: attempts, backoff and taking turns, until no call is waiting. */

import { isBelow, isSameBallot, noBallot } from '../protocols/acceptor'
import { type Attempt, type AttemptListener, type Setback, startAttempt } from './attempt'
import type { KvBackend } from './backend'
import { type Cluster, deferred, timeoutError } from './backend'
import { agree, type Batch, type BatchCall, propose, type Verdict } from './batch'
import type { Markers } from './markers'
import { type Register, turnKey } from './record'
import type { Seen } from './server'

// Tickets, with which clients take turns on a contended key. They affect only fairness, never correctness.
//
// Backoff alone starves a distant client: a near one changes the record between each of its reads and writes. So a
// client that keeps losing writes a ticket to a second key, and other clients wait until it is released or expires.

export interface Ticket {
  readonly writer: string
  /** When the holder's oldest call began. The earliest ticket wins. */
  readonly sinceMs: number
  readonly untilMs: number
}

/** The maximum lifetime of a ticket. One that expires later comes from a wrong clock, and is ignored. */
const holdMsMax = 3000

/** Always the same text, so that a distant client's compare-and-set succeeds whenever no ticket is held. */
const released = 'meldkit-turn-1'

const ticketText = ({ writer, sinceMs, untilMs }: Ticket): string => `${released} ${sinceMs} ${untilMs} ${writer}`

function parseTicket(text: string | undefined): Ticket | undefined {
  const [, sinceMs, untilMs, writer] = /^meldkit-turn-1 (-?\d+) (-?\d+) (.+)$/s.exec(text ?? '') ?? []
  return writer === undefined ? undefined : { writer, sinceMs: Number(sinceMs), untilMs: Number(untilMs) }
}

const isEarlier = (a: Ticket, b: Ticket): boolean =>
  a.sinceMs < b.sinceMs || (a.sinceMs === b.sinceMs && a.writer < b.writer)

/** Returns the earliest valid ticket among the texts that the servers hold. */
function firstTicket(texts: readonly (string | undefined)[], nowMs: number): Ticket | undefined {
  let first: Ticket | undefined
  for (const ticket of texts.map(parseTicket)) {
    if (ticket === undefined || ticket.untilMs <= nowMs || ticket.untilMs > nowMs + holdMsMax) continue
    if (first === undefined || isEarlier(ticket, first)) first = ticket
  }
  return first
}

/** Writes a ticket over the text that was seen. Resolves to false if another client was faster, and never rejects. */
async function claimTurn(backend: KvBackend, key: string, seen: string | undefined, ticket: Ticket): Promise<boolean> {
  const isForeign = seen !== undefined && seen !== released && parseTicket(seen) === undefined
  if (isForeign) return true
  const text = ticketText(ticket)
  try {
    return (await backend.compareAndSet(key, seen, text)) || (await backend.compareAndSet(key, released, text))
  } catch {
    // The next read of the record reports what is wrong with this server.
    return true
  }
}

/** Releases a writer's ticket, if the server holds it. Never rejects. */
async function releaseTurn(backend: KvBackend, key: string, writer: string): Promise<void> {
  try {
    const seen = await backend.get(key)
    if (parseTicket(seen)?.writer === writer) await backend.compareAndSet(key, seen, released)
  } catch {
    // A ticket that is not released expires by itself.
  }
}

export interface QueuedCall extends BatchCall {
  /**
   * The server that lost its data, if this call restores (heals) the key there. Its result is true if that succeeded.
   */
  readonly heals: string | undefined
  /** When the call joined the queue. */
  sinceMs: number
  /** The number of attempts since then that could not reach enough servers. */
  misses: number
  /** The last error of each server since then. */
  readonly errors: Map<string, unknown>
  /** Receives the agreed verdict. A call that ended as `unknown` may receive one later. */
  readonly settle: (verdict: Verdict, by: readonly string[]) => void
  /** Ends the call without a verdict. */
  readonly giveUp: (reason: string) => void
}

export interface KeyQueue {
  readonly add: (call: QueuedCall) => void
  /** Stops working for a call. Returns true if it may still take effect. */
  readonly remove: (call: QueuedCall) => boolean
  /** Ends a waiting call whose deadline has passed. */
  readonly expire: (call: QueuedCall, deadlineMs: number) => void
  /** Drops what is known about a call that ended as `unknown`. */
  readonly forget: (call: QueuedCall) => void
}

/** The time to wait for the answers of one phase. It doubles after each timeout. */
const firstTimeoutMs = 500
/** A call that certainly had no effect fails after this many attempts without enough reachable servers. */
const missesMax = 6
/** A client asks for a turn after losing this many attempts in a row. */
const lossesMax = 2

const noSetbacks = (): Record<Setback, number> => ({ conflict: 0, unreachable: 0, timeout: 0 })
const isGet = (call: QueuedCall): boolean => call.isRead && call.heals === undefined

export interface QueueListener {
  /** Called when the queue holds nothing any more. */
  readonly onIdle: () => void
  /** Called when a successful attempt has found a server on which the key needs healing. */
  readonly onEmptied: (server: string) => void
}

export function keyQueue(
  cluster: Cluster,
  markers: Markers,
  key: string,
  { onIdle, onEmptied }: QueueListener,
): KeyQueue {
  const { backends, needed, writer, now, random } = cluster
  const batch: Batch<QueuedCall> = { waiting: new Set(), inDoubt: new Set() }
  const { waiting, inDoubt } = batch
  let attempt: Attempt | undefined
  let counter = 0
  let newest = noBallot
  let roundTripMs = 1
  /** The failed attempts since the last success, counted by cause. */
  let setbacks = noSetbacks()
  /** The latest attempt to write this client's ticket, by server. */
  const claims = new Map<string, Promise<boolean>>()
  /** True if this client has asked for a turn, and has seen no earlier ticket. It then retries without backoff. */
  let isNext = false

  function onError(server: string, error: unknown): void {
    for (const call of waiting) call.errors.set(server, error)
  }

  function blameSilent(current: Attempt, calls: Iterable<QueuedCall>): void {
    const error = timeoutError()
    for (const call of calls) {
      for (const server of current.silent()) if (!call.errors.has(server)) call.errors.set(server, error)
    }
  }

  async function run(): Promise<void> {
    const listener: AttemptListener = {
      onError,
      onRecord({ promised, accepted }) {
        counter = Math.max(counter, promised.counter)
        if (isBelow(newest, accepted)) newest = accepted
      },
    }
    while (waiting.size > 0) {
      try {
        attempt = startAttempt(cluster, markers, key, firstTimeoutMs << Math.min(setbacks.timeout, 8), listener)
        const setback = await tryOnce(attempt)
        if (setback === undefined || attempt.isCancelled()) startAfresh()
        else await backOff(attempt, setback)
      } catch (error) {
        for (const call of [...waiting]) call.giveUp(String(error))
      }
    }
    startAfresh()
    attempt = undefined
    if (inDoubt.size === 0) onIdle()
  }

  async function tryOnce(current: Attempt): Promise<Setback | undefined> {
    // 1. Read all servers. Only calls that began before the read may use its result.
    const reads = [...waiting].filter(isGet)
    const startMs = now()
    const withTickets = reads.length < waiting.size || setbacks.conflict > 0
    const answers = await current.read(withTickets)
    if (typeof answers === 'string') return answers
    roundTripMs = Math.min(Math.max(1, Math.ceil(now() - startMs)), holdMsMax)

    // 2. If enough servers agree, reads are done without writing anything.
    const agreed = agreedOn(answers, cluster)
    if (agreed !== undefined) {
      const json = agreed.register?.value
      for (const call of reads) call.settle({ kind: 'applied', result: call.change(json).result }, agreed.by)
      if (!withTickets || [...waiting].every(isGet)) {
        // Reading a key that was never written stores nothing.
        if (agreed.register !== undefined) current.findEmptied(onEmptied)
        return undefined
      }
    }
    if (waiting.size === 0) return undefined

    // 3. Let a client that has waited longer go first.
    if (!(await takeTurn(current, answers))) return 'conflict'

    // 4. Propose all waiting calls. Of two simultaneous rounds, the client that has lost more often wins.
    const healers = [...waiting].filter(call => call.heals !== undefined)
    if (healers.length > 0) await current.touch([...new Set(healers.map(call => call.heals as string))])
    const number = cluster.nextNumber()
    const by = await current.round({
      number,
      counter: counter + setbacks.conflict,
      newest,
      graceMs: 4 * roundTripMs,
      propose: found => propose(batch, found, writer, number),
    })
    if (typeof by === 'string') return by
    for (const [call, verdict] of agree(batch, number)) if (call.heals === undefined) call.settle(verdict, by)

    // 5. An emptied server may vote on the key again once it holds the agreed value.
    if (healers.length === 0) current.findEmptied(onEmptied)
    for (const call of healers) call.settle({ kind: 'applied', result: await current.heal(call.heals as string) }, by)
    return undefined
  }

  /** Resolves to true if this client may start a round. Asks for a turn if it keeps losing. */
  async function takeTurn(current: Attempt, answers: ReadonlyMap<string, Seen>): Promise<boolean> {
    const nowMs = Math.floor(now())
    const first = firstTicket(
      [...answers.values()].map(seen => seen.ticket),
      nowMs,
    )
    const [oldest] = waiting
    const isUncontested = first === undefined || first.writer === writer
    if (setbacks.conflict < lossesMax || oldest === undefined) return isUncontested
    const untilMs = nowMs + Math.min(100 + 16 * roundTripMs, holdMsMax / 2)
    const ticket = { writer, sinceMs: Math.floor(oldest.sinceMs), untilMs }
    isNext = isUncontested || !isEarlier(first, ticket)
    if (!isNext) return false

    const [decided, decide] = deferred()
    const asked = [...answers]
    let [written, settled] = [0, 0]
    for (const [server, seen] of asked) {
      const claim = claimTurn(backends.get(server) as KvBackend, turnKey(key), seen.ticket, ticket)
      claims.set(server, claim)
      void claim.then(isWritten => {
        if (isWritten) written++
        if (++settled === asked.length || written === needed) decide()
      })
    }
    await current.pause(firstTimeoutMs + 4 * roundTripMs, decided)
    // Now and then the round runs without the ticket, so that progress never depends on tickets.
    return written >= needed || setbacks.conflict % 8 === 0
  }

  function startAfresh(): void {
    setbacks = noSetbacks()
    for (const [server, backend] of backends) {
      void claims.get(server)?.then(() => releaseTurn(backend, turnKey(key), writer))
    }
    claims.clear()
    isNext = false
  }

  async function backOff(current: Attempt, setback: Setback): Promise<void> {
    const count = ++setbacks[setback]
    if (setback === 'timeout') return blameSilent(current, waiting)
    if (setback === 'conflict') return current.pause(isNext ? 1 : Math.ceil(random() * 8 * roundTripMs))
    for (const call of [...waiting]) {
      // A call in doubt continues until its deadline, because only a successful round can decide it.
      if (++call.misses >= missesMax && !inDoubt.has(call)) call.giveUp(`Fewer than ${quorumText} can be used.`)
    }
    return current.pause(Math.ceil((1 + random()) * (2 << Math.min(count, 6))))
  }

  const quorumText = `${needed} of ${backends.size} backends`

  return {
    add(call) {
      waiting.add(call)
      if (attempt === undefined) void run()
    },
    remove(call) {
      if (waiting.delete(call) && waiting.size === 0) attempt?.cancel()
      return inDoubt.has(call)
    },
    expire(call, deadlineMs) {
      const isContended = setbacks.conflict > setbacks.timeout + setbacks.unreachable
      const cause = isContended ? 'Other clients kept changing the key' : `No agreement of ${quorumText}`
      let reason = `${cause} within the deadline of ${deadlineMs} ms.`
      try {
        if (!isContended && attempt !== undefined) blameSilent(attempt, [call])
      } catch (error) {
        reason += ` ${error}`
      }
      call.giveUp(reason)
    },
    forget(call) {
      if (inDoubt.delete(call) && inDoubt.size === 0 && attempt === undefined) onIdle()
    },
  }
}

/**
 * Returns the register that `needed` servers have accepted with one ballot. They are a write quorum, so it was chosen.
 * They are also a read quorum, so one of them would show any later register that was chosen before the read began.
 * Servers that may have lost a vote are ignored, unless all servers agree.
 */
function agreedOn(
  answers: ReadonlyMap<string, Seen>,
  { backends, needed }: Cluster,
): { readonly register: Register | undefined; readonly by: readonly string[] } | undefined {
  for (const { record } of answers.values()) {
    const same = [...answers].filter(([, other]) => isSameBallot(other.record.accepted, record.accepted))
    const by = same.filter(([, other]) => other.counts || same.length === backends.size).map(([server]) => server)
    if (by.length >= needed) return { register: record.value, by }
  }
  return undefined
}
