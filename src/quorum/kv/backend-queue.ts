/**
 * The requests of one client to one backend. A limited number is in flight, and the rest wait, oldest attempt first.
 *
 * A request counts until it is answered, even if its call has ended. Time alone never shows that it is lost: the
 * backend must have answered a later request. A silent backend gets an occasional read as a probe for that.
 */
import type { KeyMethod, KvBackend } from './backend'
import { markerKey } from './record'
import { requestLimit } from './request-limit'

/** The access of one attempt to a backend. */
export interface Session extends KvBackend {
  /** Queues any other request. `method` is the function that it resembles. */
  readonly submit: <Answer>(method: KeyMethod, run: () => Promise<Answer>) => Promise<Answer>
  /** Returns true if a request is unanswered, or was until just now. Work on markers counts for all sessions. */
  readonly isPending: () => boolean
  readonly hasLostRequest: () => boolean
  /** Drops the waiting requests, unless one was sent. A slow backend skips some attempts and completes the rest. */
  readonly close: () => void
}

export interface BackendQueue {
  /** For the work on markers, which all attempts depend on. It goes first. */
  readonly shared: KvBackend
  /** @param deadlineMs See `AttemptOptions`. */
  readonly open: (deadlineMs: number) => Session
  /** Returns true if the backend can serve more than this number of attempts. */
  readonly hasRoom: (attempts: number) => boolean
  /** Returns true if the last request ended with an error. */
  readonly isFailing: () => boolean
  /** Returns true if an answer is overdue, and no other has arrived meanwhile. */
  readonly isSilent: () => boolean
  readonly usualMs: () => number
  /** Returns the time after which an answer is overdue. */
  readonly overdueMs: () => number
  /** Looks for lost requests, and probes a silent backend. */
  readonly inspect: () => void
  /** Called when calls are refused. */
  readonly onOverload: () => void
}

/** Thrown for a request that was never sent. */
export class SkippedRequest extends Error {}

interface Sender {
  readonly order: number
  pending: number
  lost: number
  answeredMs: number
  hasSent: boolean
  isClosed: boolean
}

interface Request {
  readonly sender: Sender
  readonly method: KeyMethod
  readonly run: () => Promise<unknown>
  readonly resolve: (answer: never) => void
  readonly reject: (error: unknown) => void
}

/** The shortest silence before a probe, and how often a waiting attempt calls `inspect`. */
export const inspectMs = 250
const probeMsMax = 2000
/** The bound for a backend that answers reads while all its writes hang. */
const lostWritesMax = 512
const sharedWaitingMax = 64

const newSender = (order: number): Sender => ({
  order,
  pending: 0,
  lost: 0,
  answeredMs: -Infinity,
  hasSent: false,
  isClosed: false,
})
const ignore = (): void => {}

/** @param onRoom Called when `hasRoom` may have become true. */
export function backendQueue(backend: KvBackend, now: () => number, onRoom: () => void): BackendQueue {
  const { limit, usualMs, record, onOverload } = requestLimit()
  const skipped = new SkippedRequest('The backend has too many unanswered requests.')
  const shared = newSender(0)
  /** Sorted by the order of their senders. */
  const waiting: Request[] = []
  const inFlight = new Map<Request, { readonly number: number; readonly sentMs: number }>()
  /** A maximum that fades with each answer. */
  const slowestMs = { get: 0, compareAndSet: 0 }
  let sessions = 0
  let deadlineMs = 10_000
  let lastSent = 0
  let lastAnswered = 0
  let lostWrites = 0
  let silentSinceMs = 0
  let probedMs = -Infinity
  let isFailing = false

  const overdueMsOf = (method: KeyMethod): number => 2 * Math.max(inspectMs, slowestMs.get, slowestMs[method])

  /** Returns the number of waiting requests up to this order. */
  function countUpTo(order: number): number {
    let low = 0
    for (let high = waiting.length; low < high; ) {
      const middle = (low + high) >> 1
      if ((waiting[middle] as Request).sender.order <= order) low = middle + 1
      else high = middle
    }
    return low
  }

  function onSettled(number: number): void {
    lastAnswered = Math.max(lastAnswered, number)
    silentSinceMs = now()
    advance()
  }

  async function send(request: Request): Promise<void> {
    const { sender, method } = request
    const number = ++lastSent
    const sentMs = now()
    const load = inFlight.set(request, { number, sentMs }).size
    if (load === 1) silentSinceMs = sentMs
    sender.hasSent = true
    try {
      request.resolve((await request.run()) as never)
      const nowMs = now()
      isFailing = false
      slowestMs[method] = Math.max(nowMs - sentMs, 0.9 * slowestMs[method])
      record({ method, tookMs: nowMs - sentMs, load }, nowMs, deadlineMs)
    } catch (error) {
      isFailing = true
      request.reject(error)
    }
    sender.answeredMs = now()
    if (inFlight.delete(request)) sender.pending--
    else if (sender !== shared) sender.lost--
    if (method === 'compareAndSet') lostWrites = 0
    onSettled(number)
  }

  /** Stops counting lost requests, and fills the free slots. A lost request still delivers a late answer. */
  function advance(): void {
    for (const [request, { number, sentMs }] of inFlight) {
      if (number > lastAnswered || now() - sentMs < overdueMsOf(request.method)) break
      if (request.method === 'compareAndSet') {
        if (lostWrites === lostWritesMax) break
        lostWrites++
      }
      inFlight.delete(request)
      request.sender.pending--
      request.sender.lost++
    }
    while (waiting.length > 0 && inFlight.size < limit()) void send(waiting.shift() as Request)
    if (waiting.length === 0) onRoom()
  }

  function probeIfSilent(): void {
    const nowMs = now()
    const silentMs = nowMs - silentSinceMs
    const gapMs = Math.min(Math.max(inspectMs, 2 * slowestMs.get, silentMs / 4), probeMsMax)
    if (inFlight.size === 0 || Math.min(silentMs, nowMs - probedMs) < gapMs) return
    probedMs = nowMs
    const number = ++lastSent
    void backend
      .get(markerKey)
      .catch(ignore)
      .then(() => {
        // One more write may find out whether writes work again.
        lostWrites = Math.min(lostWrites, lostWritesMax - 1)
        onSettled(number)
      })
  }

  function submit<Answer>(sender: Sender, method: KeyMethod, run: () => Promise<Answer>): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const mustWait = waiting.length > 0 || inFlight.size >= limit()
      const at = countUpTo(sender.order)
      const isSurplus = sender === shared ? at >= sharedWaitingMax : sender.isClosed && !sender.hasSent
      if (mustWait && isSurplus) return reject(skipped)
      const request = { sender, method, run, resolve, reject }
      sender.pending++
      if (!mustWait) return void send(request)
      waiting.splice(at, 0, request)
      probeIfSilent()
    })
  }

  const backendOf = (sender: Sender): KvBackend => ({
    get: key => submit(sender, 'get', () => backend.get(key)),
    compareAndSet: (key, expected, next) =>
      submit(sender, 'compareAndSet', () => backend.compareAndSet(key, expected, next)),
  })

  return {
    shared: backendOf(shared),
    open(ms) {
      // Calls have different deadlines, and a single one must not decide for all.
      deadlineMs = ++sessions === 1 ? ms : deadlineMs + (Math.min(ms, 4 * deadlineMs) - deadlineMs) / 8
      const sender = newSender(sessions)
      const lostBefore = shared.lost
      const { get, compareAndSet } = backendOf(sender)
      return {
        get,
        compareAndSet,
        submit: (method, run) => submit(sender, method, run),
        isPending: () => [sender, shared].some(each => each.pending > 0 || now() - each.answeredMs < inspectMs),
        hasLostRequest: () => sender.lost > 0 || shared.lost > lostBefore,
        close() {
          sender.isClosed = true
          if (sender.hasSent) return
          for (const request of waiting.splice(countUpTo(sender.order - 1), sender.pending)) request.reject(skipped)
          sender.pending = 0
        },
      }
    },
    // Each attempt has a request in flight, and a new one starts with two.
    hasRoom: attempts => waiting.length === 0 && attempts + 2 <= limit(),
    isFailing: () => isFailing,
    isSilent: () => inFlight.size > 0 && now() - silentSinceMs >= overdueMsOf('compareAndSet'),
    usualMs,
    overdueMs: () => overdueMsOf('compareAndSet'),
    inspect() {
      advance()
      probeIfSilent()
    },
    onOverload: () => onOverload(now()),
  }
}
