/** Runs one client's calls on one key: admission, attempts, backoff and taking turns, until no call is waiting. */

import { overloaded, type Timing } from '../../core/base/admission'
import { type Ballot, isBelow, isSameBallot, noBallot } from '../protocols/acceptor'
import { type Attempt, type AttemptListener, type Setback, startAttempt } from './attempt'
import { deferred, timeoutError } from './backend'
import { agree, type Batch, type BatchCall, propose, type Verdict } from './batch'
import { type Cluster, notify } from './cluster'
import type { Applicant, Work } from './gate'
import type { Markers } from './markers'
import { type Register, turnKey } from './record'
import { requestsPerRead, requestsPerWrite } from './request-limit'
import type { Seen } from './server'
import { claimTurn, firstTicket, holdMsMax, isEarlier, releaseTurn } from './tickets'

export interface QueuedCall extends BatchCall, Timing {
  /**
   * The server that lost its data, if this call restores (heals) the key there. Its result is true if that succeeded.
   */
  readonly heals: string | undefined
  /** True if other calls have delayed it. */
  hasWaited: boolean
  /** When the call joined the queue, by the clock that clients share. */
  readonly wallMs: number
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
  const { backends, needed, writer, now, random, gate, monotonicMs } = cluster
  const batch: Batch<QueuedCall> = { waiting: new Set(), inDoubt: new Set() }
  const { waiting, inDoubt } = batch
  let attempt: Attempt | undefined
  let isRunning = false
  /** Present while the key waits at the gate. */
  let queued: (Applicant & { sinceMs: number; deadlineAtMs: number; readonly cancel: () => void }) | undefined
  let counter = 0
  let roundTripMs = 1
  /** The failed attempts since the last success, counted by cause. */
  let setbacks = noSetbacks()
  /** For each server that was asked to hold this client's ticket, the function that releases it. */
  const claims = new Map<string, () => unknown>()
  /** True if this client has asked for a turn, and has seen no earlier ticket. It then retries without backoff. */
  let isNext = false

  function onError(server: string, error: unknown): void {
    for (const call of waiting) call.errors.set(server, error)
  }

  function blameSilent(calls: Iterable<QueuedCall>): void {
    const silent = attempt?.silent() ?? [...backends.keys()].filter(server => backends.get(server)?.isSilent())
    if (silent.length === 0) return
    const error = timeoutError()
    for (const call of calls) for (const server of silent) if (!call.errors.has(server)) call.errors.set(server, error)
  }

  const isDelayed = (call: QueuedCall): boolean => call.hasWaited || gate.isBusy()
  const countWaiting = (change: number): void => notify(cluster, observer => observer.waiting?.(change, 'kv'))

  /** Refuses a call as overloaded. A call in doubt continues, because only a successful round can decide it. */
  function refuse(call: QueuedCall, reason = overloaded('quorumKv')): void {
    if (inDoubt.has(call) || !waiting.has(call)) return
    call.giveUp(reason)
    notify(cluster, observer => observer.overloaded?.('kv'))
    for (const backend of backends.values()) backend.onOverload()
  }

  /** Refuses the delayed writes whose proposal would be answered too late. They would otherwise be `unknown`. */
  function refuseLate(): void {
    const answeredMs = monotonicMs() + Math.min(gate.roundTripMs(), roundTripMs)
    for (const call of [...waiting])
      if (call.deadlineAtMs <= answeredMs && !call.isRead && isDelayed(call)) refuse(call)
  }

  function nextWork(): Work {
    const calls = [...waiting]
    const hasFailed = setbacks.conflict + setbacks.timeout + setbacks.unreachable > 0
    if (hasFailed || calls.some(call => call.heals !== undefined || inDoubt.has(call))) return 'retry'
    return calls.every(isGet) ? 'read' : 'write'
  }

  function holdBack(call: QueuedCall): void {
    if (queued === undefined) return
    call.hasWaited = true
    if (call.deadlineAtMs > queued.deadlineAtMs) {
      queued.sinceMs = call.sinceMs
      queued.deadlineAtMs = call.deadlineAtMs
    }
    countWaiting(1)
  }

  /** Resolves to true when the key has a slot, or to false when its calls were refused or have ended. */
  function waitAtGate(): Promise<boolean> {
    const [decided, decide] = deferred<boolean>()
    function end(hasSlot: boolean): void {
      gate.withdraw(applicant)
      queued = undefined
      for (let left = waiting.size; left > 0; left--) countWaiting(-1)
      decide(hasSlot)
    }
    const work = nextWork()
    const applicant = {
      work,
      sinceMs: 0,
      deadlineAtMs: work === 'retry' ? Infinity : 0,
      start: () => end(true),
      cancel: () => end(false),
      refuse() {
        end(false)
        for (const call of [...waiting]) if (call.heals === undefined) refuse(call)
      },
    }
    queued = applicant
    for (const call of [...waiting]) holdBack(call)
    if (queued === applicant) gate.enqueue(applicant)
    return decided
  }

  async function run(): Promise<void> {
    isRunning = true
    while (waiting.size > 0) {
      try {
        if (gate.tryEnter() || (await waitAtGate())) await runAttempt()
      } catch (error) {
        for (const call of [...waiting]) call.giveUp(String(error))
      }
      attempt = undefined
    }
    startAfresh()
    isRunning = false
    if (inDoubt.size === 0) onIdle()
  }

  /** Makes one attempt. A key that is stuck or backs off leaves its slot to other keys. */
  async function runAttempt(): Promise<void> {
    if (waiting.size === 0) return gate.leave()
    let hasSlot = true
    function leave(): void {
      if (!hasSlot) return
      hasSlot = false
      gate.leave()
    }
    // Ballots start again after a purge, so one that an earlier attempt saw may be above all current ones.
    let newest = noBallot
    const listener: AttemptListener = {
      onError,
      onStuck: leave,
      onRecord({ promised, accepted }) {
        counter = Math.max(counter, promised.counter)
        if (isBelow(newest, accepted)) newest = accepted
      },
    }
    const work = nextWork()
    const startMs = monotonicMs()
    const longestMs = [...waiting].reduce((ms, call) => Math.max(ms, call.deadlineAtMs - call.sinceMs), 1)
    const deadlineMs = work === 'read' ? (longestMs * requestsPerWrite) / requestsPerRead : longestMs
    const current = startAttempt(cluster, markers, key, { deadlineMs, timeouts: setbacks.timeout }, listener)
    attempt = current
    let setback: Setback | undefined
    try {
      setback = await tryOnce(current, () => newest)
      if (hasSlot) gate.record(work, monotonicMs() - startMs, setback === undefined)
    } finally {
      current.close()
      leave()
    }
    if (setback !== undefined && !current.isCancelled()) return backOff(current, setback)
    if (setback === undefined) for (const call of waiting) call.hasWaited = true
    startAfresh()
  }

  async function tryOnce(current: Attempt, newest: () => Ballot): Promise<Setback | undefined> {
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
      newest: newest(),
      graceMs: 4 * roundTripMs,
      propose(found) {
        refuseLate()
        return propose(batch, found, writer, number, cluster.rowsMax)
      },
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
    const ticket = { writer, sinceMs: Math.floor(oldest.wallMs), untilMs }
    isNext = isUncontested || !isEarlier(first, ticket)
    if (!isNext) return false

    const [decided, decide] = deferred()
    const asked = [...answers]
    let written = 0
    let settled = 0
    for (const [server, seen] of asked) {
      const backend = current.backendOf(server)
      const claim = claimTurn(backend, turnKey(key), seen.ticket, ticket)
      claims.set(server, () => claim.then(() => releaseTurn(backend, turnKey(key), writer)))
      void claim.then(isWritten => {
        if (isWritten) written++
        if (++settled === asked.length || written === needed) decide()
      })
    }
    await current.waitFor([...answers.keys()], 2, decided)
    // Now and then the round runs without the ticket, so that progress never depends on tickets.
    return written >= needed || setbacks.conflict % 8 === 0
  }

  function startAfresh(): void {
    setbacks = noSetbacks()
    for (const release of claims.values()) release()
    claims.clear()
    isNext = false
  }

  async function backOff(current: Attempt, setback: Setback): Promise<void> {
    const count = ++setbacks[setback]
    if (setback === 'timeout') return blameSilent(waiting)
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
      holdBack(call)
      if (!isRunning) void run()
    },
    remove(call) {
      if (waiting.delete(call)) {
        if (queued !== undefined) countWaiting(-1)
        if (waiting.size === 0) (queued ?? attempt)?.cancel()
      }
      return inDoubt.has(call)
    },
    expire(call, deadlineMs) {
      const isContended = setbacks.conflict > setbacks.timeout + setbacks.unreachable
      const cause = isContended ? 'Other clients kept changing the key' : `No agreement of ${quorumText}`
      let reason = `${cause} within the deadline of ${deadlineMs} ms.`
      try {
        if (!isContended) blameSilent([call])
      } catch (error) {
        reason += ` ${error}`
      }
      const isFaulty = setbacks.timeout + setbacks.unreachable > 0
      const isOverloaded = isContended || (isDelayed(call) && !isFaulty)
      if (isOverloaded && !inDoubt.has(call))
        refuse(call, isContended ? `${reason} ${overloaded('The key')}` : undefined)
      else call.giveUp(reason)
    },
    forget(call) {
      if (inDoubt.delete(call) && inDoubt.size === 0 && !isRunning) onIdle()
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
