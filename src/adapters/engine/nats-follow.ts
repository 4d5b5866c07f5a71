/**
 * Following a stream in NATS: who follows asks for the next numbers, several at once while there are many.
 *
 * So no state at the servers is lost with one of them, nothing piles up here, and a number that is missing shows that
 * messages were dropped.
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

/** How many messages are asked for at once at most, and about how many bytes. */
const [atOnceMax, atOnceBytes] = [16, 1024 * 1024]
/** How often it is looked for messages when none are told of, and how long an answer may take. */
const lookMs = 1000
const answerMs = 3000
/** Of how many looks in vain one asks whether the stream is still the one that it was. */
const doubtEvery = 10

/** Gives the listener what comes after a position, until it is ended or there is a gap. */
export function followStream(
  link: NatsLink,
  place: StreamPlace,
  after: EnginePosition | undefined,
  listener: RelayListener,
): () => void {
  let at: StreamPosition | undefined
  let [isOver, atOnce, inVain] = [false, 1, 0]
  let wasConnected: boolean | undefined
  /** Since which break of the connection it is known to be the same stream. */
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

  /** The place where it stands, found when it is first asked. */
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
    // A server that was away may have come back with another stream, so these may not be the next ones.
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

  /** Servers that died together may have lost messages, or the whole stream. */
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
