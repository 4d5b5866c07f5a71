import { type Failed, failed, type Ok } from '../../core/base/outcome'
import type { EnginePosition, RelayListener } from '../../store/engine-adapter'
import { type NatsClient, type NatsLink, type StoredMessage, streamInfo } from './nats-link'
import { isLost, messagesFrom, placeAfter, positionText, type StreamPlace, type StreamPosition } from './nats-stream'
import { backgroundDeadline, brokenReason, connectionReporter, poller, timeLeft } from './requests'

/** The limits of a batch: its messages, and roughly its bytes. */
const [atOnceMax, atOnceBytes] = [16, 1024 * 1024]
/** The polling interval without notifications. */
const lookMs = 1000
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
  let [atOnce, inVain, isFailing] = [1, 0, false]
  /** The number of disconnects when the stream was last verified. */
  let sureSince = link.breaks()

  const isActive = () => !isOver() && !link.isClosed()
  const reportConnection = connectionReporter(listener)

  function gap(): void {
    end()
    listener.gap()
  }

  function report(poll: Ok<unknown> | Failed): void {
    isFailing = poll.kind !== 'ok'
    if (isActive()) reportConnection(poll)
  }

  /** Fetches the next batch. The first call looks up the position to start from. */
  async function fetchNext(): Promise<Ok<readonly StoredMessage[]> | Failed> {
    const left = timeLeft(backgroundDeadline)
    if (at === undefined) {
      const made = await place.made.ensure(left())
      const now = made.kind === 'ok' ? await link.read(client => streamInfo(client, place.stream), left()) : made
      if (now.kind !== 'ok') return now
      at = placeAfter(after, now.value)
    }
    const { seq } = at
    return link.read(client => fetchAfter(client, seq), left())
  }

  /**
   * Fetches the messages after `seq`.
   *
   * NATS 2.9.10 crashes if it is asked for a message of a stream that it is still creating. A stream with a message is
   * complete, so this waits for one: at the start, and after a reconnect, when the stream may be a new one.
   */
  async function fetchAfter(client: NatsClient, seq: number): Promise<readonly StoredMessage[]> {
    const isComplete =
      (seq > 0 && sureSince === link.breaks()) || (await streamInfo(client, place.stream)).state.last_seq > 0
    return isComplete ? messagesFrom(client, place, seq + 1, atOnce) : []
  }

  /** Passes the next messages to the listener. Returns false if there are none. */
  async function give(): Promise<boolean> {
    const next = await fetchNext()
    report(next)
    if (next.kind !== 'ok') {
      // Several large messages may never arrive in time together.
      atOnce = 1
      return false
    }
    // After a reconnect the stream may be a new one, so these may not be the next messages.
    if (sureSince !== link.breaks()) {
      await doubt()
      return !isOver() && sureSince === link.breaks()
    }
    const messages = next.value
    let largest = 1
    for (const { seq, time, data } of messages) {
      if (!isActive()) return false
      if (at?.seq !== seq - 1) {
        gap()
        return false
      }
      largest = Math.max(largest, data.length)
      at = { ...at, seq, storedMs: time.getTime() }
      await listener.message(new Uint8Array(data), positionText(at.born, seq))
    }
    atOnce = messages.length === atOnce ? Math.min(2 * atOnce, atOnceMax, Math.ceil(atOnceBytes / largest)) : 1
    return messages.length > 0
  }

  /** Reports a gap if messages or the whole stream were lost, as when all servers crash together. */
  async function doubt(): Promise<void> {
    const [now, breaks] = [at, link.breaks()]
    if (now === undefined || isOver() || !link.isConnected()) return
    const lost = await link.read(client => isLost(client, place, now), backgroundDeadline)
    if (lost.kind !== 'ok') return
    sureSince = breaks
    if (!lost.value || !isActive()) return
    place.made.forget()
    gap()
  }

  const { wake, end, isOver } = poller(
    async () => {
      while (await give());
      if (link.isClosed()) end()
      if (isFailing || ++inVain % doubtEvery === 0) await doubt()
      return lookMs
    },
    () => leave(),
  )
  const leave = link.listen(place.news, () => {
    if (!link.isConnected()) report(failed(brokenReason))
    wake()
  })
  wake()
  return end
}
