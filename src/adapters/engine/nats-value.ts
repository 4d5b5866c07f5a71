/**
 * A linearizable register in a JetStream stream, built only on the order of its messages.
 *
 * JetStream's own compare-and-set checks the revision before it orders the write, so several concurrent writes can
 * pass. A former leader may also serve a stale read. Instead:
 *
 * - Each write names the write that it replaces. Among writes that replace the same one, the first in the stream wins,
 *   and all readers ignore the rest.
 * - A read first appends an empty mark, which needs a majority. It accepts only responses from a server that has this
 *   mark.
 */
import { fetchMessage, type NatsClient, purge, type StoredMessage, writeHeaders } from './nats-link'

/** The stream and subjects of one key. */
export interface ValuePlace {
  readonly stream: string
  /** The subject of writes. */
  readonly value: string
  /** The subject of the marks that reads leave. Only the last one is kept. */
  readonly mark: string
  readonly both: string
}

/** A message that wrote a value. */
export interface Written {
  readonly seq: number
  /** The number of the message that it replaces, 0 for none. */
  readonly replaces: number
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined
}

const replacesHeader = 'Meldkit-Replaces'
const deletesHeader = 'Meldkit-Deletes'

/** Returns the current write at a mark: the first of those that replace the highest sequence number. */
async function winnerAt(client: NatsClient, place: ValuePlace, known: Written | undefined, mark: number) {
  let winner = known
  for (const written of await messagesUpTo(client, place, (known?.seq ?? 0) + 1, mark))
    if (!winner || written.replaces > winner.replaces) winner = written
  return winner
}

/**
 * Reads the value linearizably. `known` is an earlier winner. Rejects if the server lags, and the caller then retries.
 */
export async function readValue(
  client: NatsClient,
  place: ValuePlace,
  known: Written | undefined,
): Promise<Written | undefined> {
  return winnerAt(client, place, known, await leaveMark(client, place))
}

/**
 * Purges the writes before the winner, but only if the winner precedes a mark. A reader stops at a mark, and needs the
 * write that was current there.
 */
export async function tidyValue(client: NatsClient, place: ValuePlace, known: Written | undefined): Promise<void> {
  const mark = await leaveMark(client, place)
  const found = await winnerAt(client, place, known, mark)
  if (found && found.seq <= mark) await purge(client, place.stream, { filter: place.value, seq: found.seq })
}

async function leaveMark({ jetstream }: NatsClient, { mark }: ValuePlace): Promise<number> {
  return (await jetstream.publish(mark, undefined, { headers: writeHeaders({ 'Nats-Rollup': 'sub' }) })).seq
}

/** Appends a write and resolves to its sequence number. The write may still lose. */
export async function appendValue(
  { jetstream }: NatsClient,
  place: ValuePlace,
  { replaces, value }: Omit<Written, 'seq'>,
  timeout: number,
): Promise<number> {
  const headers = writeHeaders({
    [replacesHeader]: `${replaces}`,
    ...(value === undefined && { [deletesHeader]: '1' }),
  })
  return (await jetstream.publish(place.value, value, { headers, timeout })).seq
}

/** Resolves to true if an appended write won, or to undefined if it was purged before it could be checked. */
export async function isCounting(
  client: NatsClient,
  place: ValuePlace,
  { seq, replaces }: Omit<Written, 'value'>,
): Promise<boolean | undefined> {
  // The write is based on a stream that was lost.
  if (seq <= replaces) return false
  // Nothing was written in between, not even to another key, so no request is needed.
  if (seq === replaces + 1) return true
  const since = await messagesUpTo(client, place, replaces + 1, seq)
  if (since.at(-1)?.seq !== seq) return undefined
  return !since.slice(0, -1).some(other => other.replaces >= replaces)
}

/**
 * Fetches the writes from `from` to the first message at or after `upTo`. A server that has that message has all
 * earlier ones.
 */
async function messagesUpTo(client: NatsClient, place: ValuePlace, from: number, upTo: number): Promise<Written[]> {
  const found: Written[] = []
  for (let seq = from; ; ) {
    const next = await fetchMessage(client, place.stream, { seq, next_by_subj: place.both })
    if (next === null) throw new Error('The server that answered is behind the rest of the cluster.')
    const written = next.subject === place.value ? writtenIn(next) : undefined
    // A write that replaces a later one is based on a lost stream. It is skipped, or it would beat valid writes.
    if (written !== undefined && written.replaces < written.seq) found.push(written)
    if (next.seq >= upTo) return found
    seq = next.seq + 1
  }
}

function writtenIn({ seq, header, data }: StoredMessage): Written {
  const isDeleted = header.get(deletesHeader) !== ''
  return { seq, replaces: Number(header.get(replacesHeader)), value: isDeleted ? undefined : new Uint8Array(data) }
}
