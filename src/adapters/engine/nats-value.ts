/**
 * One copy of a value in a stream of NATS JetStream, by nothing but the order of its messages.
 *
 * JetStream checks the revision that a write expects before it puts the write into its order, so of several at once
 * more than one may pass, and after a change of leaders an old server may answer a read. Hence none of that is used
 * here. Each write says which one it replaces. Of those that replace the same, the first in the stream counts, and all
 * others are as if they had never been: whoever reads the stream decides alike. A read appends an empty mark first,
 * which only a majority can acknowledge, and an answer counts when it comes from a server that has this mark.
 */
import { type NatsClient, nextOf, type StoredMessage, writeHeaders } from './nats-link'

/** Where a value is kept. */
export interface ValuePlace {
  readonly stream: string
  /** Of the messages that write it. */
  readonly value: string
  /** Of the marks that reads leave. Only the last one is kept. */
  readonly mark: string
  readonly both: string
}

/** A message that wrote a value. */
export interface Written {
  readonly seq: number
  /** The number of the message that it replaces, 0 for none. */
  readonly replaces: number
  /** Undefined when it deletes. */
  readonly value: Uint8Array | undefined
}

const replacesHeader = 'Meldkit-Replaces'
const deletesHeader = 'Meldkit-Deletes'

/** What counts of messages in their order: the first of those that replace the newest. */
function counting(messages: readonly Written[]): Written | undefined {
  let found: Written | undefined
  for (const message of messages) if (found === undefined || message.replaces > found.replaces) found = message
  return found
}

/**
 * The value as it was at some moment since the call; `known` is one that counted earlier. Rejects when a server is
 * behind: ask again.
 */
export async function readValue(
  client: NatsClient,
  place: ValuePlace,
  known: Written | undefined,
): Promise<Written | undefined> {
  return counting(await messagesSince(client, place, known, await leaveMark(client, place)))
}

/**
 * Removes what came before the write that counts.
 *
 * Only before one that is older than a mark: whoever reads stops at a mark, and what counted there must not be gone.
 */
export async function tidyValue(client: NatsClient, place: ValuePlace, known: Written | undefined): Promise<void> {
  const mark = await leaveMark(client, place)
  const found = counting(await messagesSince(client, place, known, mark))
  if (found === undefined || found.seq > mark) return
  await client.manager.streams.purge(place.stream, { filter: place.value, seq: found.seq })
}

async function leaveMark({ jetstream }: NatsClient, { mark }: ValuePlace): Promise<number> {
  return (await jetstream.publish(mark, undefined, { headers: writeHeaders({ 'Nats-Rollup': 'sub' }) })).seq
}

async function messagesSince(client: NatsClient, place: ValuePlace, known: Written | undefined, mark: number) {
  const since = await messagesUpTo(client, place, (known?.seq ?? 0) + 1, mark)
  return known === undefined ? since : [known, ...since]
}

/** Appends a write. Gives its number, which does not mean that it counts. */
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

/** Whether a write that was appended counts; undefined when it was removed since, so that nobody can say. */
export async function isCounting(
  client: NatsClient,
  place: ValuePlace,
  { seq, replaces }: Omit<Written, 'value'>,
): Promise<boolean | undefined> {
  // It was made from what a stream had that is lost.
  if (seq <= replaces) return false
  // Nothing was written in between, not even to another key: it is the first, and nobody has to be asked.
  if (seq === replaces + 1) return true
  const since = await messagesUpTo(client, place, replaces + 1, seq)
  if (since.at(-1)?.seq !== seq) return undefined
  return !since.slice(0, -1).some(other => other.replaces >= replaces)
}

/**
 * The writes from a number on up to the first message that is as young as `upTo`: a server that has it has all before.
 */
async function messagesUpTo(client: NatsClient, place: ValuePlace, from: number, upTo: number): Promise<Written[]> {
  const found: Written[] = []
  for (let seq = from; ; ) {
    const next = await nextOf(client, place.stream, place.both, seq)
    if (next === null) throw new Error('The server that answered is behind the rest of the cluster.')
    const written = next.subject === place.value ? writtenIn(next) : undefined
    // What replaces a later one was made from a stream that is lost, and would keep its place for ever.
    if (written !== undefined && written.replaces < written.seq) found.push(written)
    if (next.seq >= upTo) return found
    seq = next.seq + 1
  }
}

function writtenIn({ seq, header, data }: StoredMessage): Written {
  const isDeleted = header.get(deletesHeader) !== ''
  return { seq, replaces: Number(header.get(replacesHeader)), value: isDeleted ? undefined : new Uint8Array(data) }
}
