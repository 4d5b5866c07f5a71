/**
 * One key on one server as a CASPaxos acceptor, and whether its answers count towards a quorum.
 *
 * The servers run no protocol code. The client computes the acceptor's answer from a server's record, and the answer
 * counts once compare-and-set has stored the acceptor's next state. Ballots are unique, so a record never repeats.
 *
 * Each server has a marker, which shows whether it has lost its data (`markers.ts`). A record starts as provisional,
 * because the request that creates it may arrive after such a loss. A missing or provisional record counts only if the
 * marker, read afterwards, vouches for it. A confirmed record counts by itself. Only the client that wrote a
 * provisional text confirms it, so that text cannot be written again.
 */
import { type AcceptorAnswer, type AcceptorAsk, acceptor, type Ballot, isBelow, noBallot } from '../protocols/acceptor'
import type { KvBackend } from './backend'
import type { Markers } from './markers'
import { decodeRecord, encodeRecord, isConfirmed, type KvRecord, type Register, recordKey } from './record'

/** The last known state of the key on one server. */
export interface Seen {
  readonly text: string | undefined
  readonly record: KvRecord
  /** False if the server may have forgotten a vote on this key. */
  readonly counts: boolean
  /** The id of the marker that vouches for a missing or provisional record. */
  readonly markerId?: string | undefined
  /** The first text of this attempt's unbroken series of writes. Absent if the text was read. */
  readonly ownSince?: string
  readonly ticket?: string | undefined
}

export interface KeyServer {
  readonly load: () => Promise<Seen>
  /** Runs a request. A `prepare` is refused if the server has accepted a ballot above `newest`. */
  readonly answer: (
    seen: Seen,
    ask: AcceptorAsk<Register>,
    newest?: Ballot,
  ) => Promise<Seen & { readonly answer: AcceptorAnswer<Register> }>
  /** Confirms a provisional record, if it is unchanged. */
  readonly confirm: (seen: Seen) => Promise<Seen>
}

/** After this many lost compare-and-sets, a request counts as refused. */
const swapsMax = 4
const refusal: AcceptorAnswer<Register> = { kind: 'refused', ballot: noBallot }

/** Counts the servers on which a record of the key outlasts one attempt. */
export interface Holders {
  readonly add: (server: string) => void
  /** Lets a server wait until a quorum has a record. */
  readonly quorum: (server: string) => Promise<void>
}

export function keyServer(
  server: string,
  backend: KvBackend,
  markers: Markers,
  key: string,
  holders: Holders,
): KeyServer {
  async function load(): Promise<Seen> {
    const restoredId = markers.restoredId(server)
    const admitted = markers.members.admit(server)
    // The read may fail first, and then its error is reported.
    admitted?.catch(() => {})
    const text = await backend.get(recordKey(key))
    if (admitted !== undefined) await admitted
    const record = decodeRecord(key, text)
    // `purge` may be about to remove a bare promise, unless this attempt changes it.
    if (record.value !== undefined) holders.add(server)
    if (isConfirmed(text)) return { text, record, counts: true }
    const { id, state } = await markers.check(server, backend)
    if (state === 'emptied') return { text, record, counts: false }
    // A restored server vouches only for what was read after its repair.
    return state === 'restored' && id !== restoredId ? load() : { text, record, counts: true, markerId: id }
  }

  /** Resolves to what the server holds afterwards, which has `ownSince` if the record was stored. */
  async function store(seen: Seen, record: KvRecord, confirms: boolean): Promise<Seen> {
    const text = encodeRecord(record, confirms)
    if (!(await backend.compareAndSet(recordKey(key), seen.text, text))) {
      const found = await load()
      // A driver that resends after reconnecting reports false for a command that it had already run.
      if (found.text !== text) return found
    }
    const ownSince = seen.ownSince ?? text
    holders.add(server)
    if (confirms) return { text, record, counts: true, ownSince }
    // A repair heals only the keys that a scan finds. So a vote counts only if it still exists when a scan would.
    if (seen.counts) await holders.quorum(server)
    const counts = seen.counts && (await markers.check(server, backend)).id === seen.markerId
    return { text, record, counts, markerId: seen.markerId, ownSince }
  }

  return {
    load,
    confirm: seen => store(seen, seen.record, true),
    async answer(known, ask, newest) {
      let seen = known
      for (let swaps = 0; swaps < swapsMax; swaps++) {
        if (ask.kind === 'prepare' && newest !== undefined && isBelow(newest, seen.record.accepted)) break
        const { state: record, answer } = acceptor<Register>().answer(seen.record, ask)
        if (record === seen.record) return { ...seen, answer }
        seen = await store(seen, record, isConfirmed(seen.text) || (seen.counts && seen.ownSince !== undefined))
        if (seen.ownSince !== undefined) return { ...seen, answer }
      }
      return { ...seen, answer: refusal }
    },
  }
}
