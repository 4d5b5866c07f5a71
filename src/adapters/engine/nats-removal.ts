/**
 * Deletes the JetStream stream of a relay stream, without losing a message that a later writer relies on.
 *
 * NATS deletes a stream by name, with no condition. So a delayed request could hit later messages, or the next stream
 * of that name. A lock prevents that: the remover subscribes to a subject, checks the end of the stream, deletes it,
 * and then unsubscribes. A writer publishes first, and then waits until that subject has no subscriber. So either the
 * remover sees the message, or the writer sees that the stream was removed.
 *
 * The lock ends with its connection, and so with the last chance for its request to arrive.
 */

import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EngineOutcome, EnginePosition } from '../../runtime/engine-adapter'
import { hasSubscriber, type NatsLink } from './nats-link'
import { createdMsOf, infoOf, positionIn, positionText, type StreamAddress } from './nats-stream'
import { mapOk, timeLeft } from './requests'

const lockOf = ({ news }: StreamAddress): string => `${news}.removal`

/** How long a writer waits before it asks for the lock again. */
const askMs = 100

/** Runs `prepare`, and then deletes the stream if it ends at `end`. */
export async function removeStream(
  link: NatsLink,
  address: StreamAddress,
  end: EnginePosition,
  prepare: (deadline: EngineDeadline) => Promise<EngineOutcome<void>>,
  deadline: EngineDeadline,
): Promise<EngineOutcome<void>> {
  const left = timeLeft(deadline)
  /** The check and the deletion. They may outlast the deadline, but not their connection. */
  let attempt: Promise<unknown> = Promise.resolve()
  let isBroken = (): boolean => false
  // The lock comes first, so that it has reached all servers of a cluster before the check.
  const unlock: () => void = link.listen(lockOf(address), () => isBroken() && unlock())
  try {
    const prepared = await prepare(left())
    if (prepared.kind !== 'ok') return prepared
    const outcome = await link.write(
      client => {
        const breaks = link.breaks()
        isBroken = () => link.breaks() !== breaks
        attempt = infoOf(client, address).then(found => {
          const isAtEnd = found !== undefined && positionText(createdMsOf(found), found.state.last_seq) === end
          return isAtEnd && !isBroken() && client.manager.streams.delete(address.stream)
        })
        return attempt
      },
      left(),
      true,
    )
    link.notify(address.news)
    // A user that may not delete streams keeps them.
    const isForbidden = outcome.kind === 'failed' && outcome.reason.includes('Permissions Violation')
    return isForbidden ? ok(undefined) : mapOk(outcome, () => undefined)
  } finally {
    void attempt.then(unlock, unlock)
  }
}

/** Waits until the lock is free. Resolves to true if the stream of this position still exists then. */
export async function awaitRemoval(
  link: NatsLink,
  address: StreamAddress,
  position: EnginePosition,
  deadline: EngineDeadline,
): Promise<Ok<boolean> | Failed> {
  const left = timeLeft(deadline)
  for (let isLocked = true; isLocked; ) {
    if (left().deadlineMs < 2 * askMs)
      return failed(`NATS: another process is still deleting the stream, or subscribes to ${lockOf(address)}.`)
    const asked = await link.read(client => hasSubscriber(client, lockOf(address), askMs), left())
    if (asked.kind !== 'ok') return asked
    isLocked = asked.value
  }
  const found = await link.read(client => infoOf(client, address), left())
  return mapOk(found, now => now !== undefined && createdMsOf(now) === positionIn(position).born)
}
