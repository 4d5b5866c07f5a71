/**
 * Follows a NATS stream by fetching the next sequence numbers, in batches while there is a backlog.
 *
 * Unlike a JetStream consumer, this keeps no state that a server could lose and needs no buffer. A missing number shows
 * that messages were dropped.
 */
import { ok } from '../../core/base/outcome'
import type { EnginePosition, RelayListener } from '../../store/engine-adapter'
import { type NatsClient, type NatsLink, timeLeft } from './nats-link'
import {
  isLost,
  isUnused,
  messagesFrom,
  type Numbered,
  placeAfter,
  positionText,
  type StreamPlace,
  type StreamPosition,
} from './nats-stream'
import { again } from './polling'

/** The limits of a batch: its messages, and roughly its bytes. */
const [atOnceMax, atOnceBytes] = [16, 1024 * 1024]
/** The polling interval without notifications, and the timeout of a request. */
const lookMs = 1000
const answerMs = 3000
/** Every so many polls, the follower checks that the stream was not lost or recreated. */
const doubtEvery = 10

/** Delivers the messages after a position until there is a gap. Returns an unsubscribe function. */
export function followStream(
  link: NatsLink,
  place: StreamPlace,
  after: EnginePosition | undefined,
  listener: RelayListener,
): () => void {
  let at: StreamPosition | undefined
  let [isOver, atOnce, inVain] = [false, 1, 0]
  let wasConnected: boolean | undefined
  /** The number of disconnects when the stream was last verified. */
  let sureSince = link.breaks()

  function end(): void {
    isOver = true
    leave()
    looking.end()
  }

  function gap(): void {
    end()
    listener.gap()
  }

  function tellConnected(isConnected: boolean, reason?: string): void {
    if (isOver || link.isClosed() || isConnected === wasConnected) return
    wasConnected = isConnected
    if (reason === undefined) listener.connected(isConnected)
    else listener.connected(isConnected, reason)
  }

  /** Returns the current position. The first call looks it up. */
  async function found(left: ReturnType<typeof timeLeft>) {
    if (at !== undefined) return ok(at)
    const made = await place.made.ensure(left())
    if (made.kind !== 'ok') return made
    const now = await link.read(({ manager }) => manager.streams.info(place.stream), left())
    if (now.kind !== 'ok') return now
    at = placeAfter(after, now.value)
    return ok(at)
  }

  /**
   * Fetches the messages after `seq`.
   *
   * NATS 2.9.10 crashes if it is asked for a message of a stream that it is still creating. A stream with a message is
   * complete, so this waits for one: at the start, and after a reconnect, when the stream may be a new one.
   */
  async function fetchAfter(client: NatsClient, seq: number): Promise<readonly Numbered[]> {
    const isComplete = seq > 0 && sureSince === link.breaks()
    return isComplete || !(await isUnused(client, place)) ? messagesFrom(client, place, seq + 1, atOnce) : []
  }

  /** Passes the next messages to the listener. Returns false if there are none. */
  async function give(): Promise<boolean> {
    const left = timeLeft({ deadlineMs: answerMs })
    const start = await found(left)
    const next = start.kind === 'ok' ? await link.read(client => fetchAfter(client, start.value.seq), left()) : start
    if (next.kind === 'ok') tellConnected(true)
    else tellConnected(false, next.reason)
    if (next.kind !== 'ok' || start.kind !== 'ok') {
      // Several large messages may never arrive in time together.
      atOnce = 1
      return false
    }
    // After a reconnect the stream may be a new one, so these may not be the next messages.
    if (sureSince !== link.breaks()) {
      await doubt()
      return !isOver && sureSince === link.breaks()
    }
    let { born, seq: last } = start.value
    for (const { seq, storedMs, data } of next.value) {
      if (isOver || link.isClosed()) return false
      if (seq !== last + 1) {
        gap()
        return false
      }
      last = seq
      at = { born, seq, storedMs }
      await listener.message(data, positionText(at))
    }
    const largest = Math.max(1, ...next.value.map(({ data }) => data.length))
    atOnce = next.value.length === atOnce ? Math.min(2 * atOnce, atOnceMax, Math.ceil(atOnceBytes / largest)) : 1
    return next.value.length > 0
  }

  /** Reports a gap if messages or the whole stream were lost, as when all servers crash together. */
  async function doubt(): Promise<void> {
    const [now, breaks] = [at, link.breaks()]
    if (now === undefined || isOver || !link.isConnected()) return
    const lost = await link.read(client => isLost(client, place, now), { deadlineMs: answerMs })
    if (lost.kind === 'ok') sureSince = breaks
    if (lost.kind !== 'ok' || !lost.value || isOver || link.isClosed()) return
    place.made.forget()
    gap()
  }

  const looking = again(async () => {
    while (await give());
    if (link.isClosed()) end()
    if (wasConnected === false || ++inVain % doubtEvery === 0) await doubt()
    return lookMs
  })
  const leave = link.listen(place.news, () => {
    if (!link.isConnected()) tellConnected(false, 'The connection broke.')
    looking.wake()
  })
  looking.wake()
  return end
}
