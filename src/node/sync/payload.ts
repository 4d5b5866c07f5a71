/**
 * Makes the content of a message from the outbox, for one peer or for a broadcast.
 */
import { memoByIdentity } from '../../core/base/memo'
import type { AnyCrdt } from '../../types/contract'
import { type Brief, briefOf } from './brief'
import type { Step } from './extensions'
import { type Interval, outboxEnd, outboxInterval, type Reader } from './outbox'
import type { Flight } from './stream'
import type { Peer } from './sync-state'
import type { Lacking } from './transfer'

/** The content of a `changes` message. */
export interface Payload {
  readonly flight: Flight
  /** Undefined if the delta must be sent in fragments. */
  readonly bytes: Uint8Array | undefined
  readonly brief: Brief | undefined
  readonly delta: Lacking['delta']
  /** True if no delta was omitted because the recipient has it. */
  readonly isWhole: boolean
}

/**
 * Returns true if each writer's changes go in separate messages. A server may reject one of them, and a peer that
 * discards a change discards its whole message.
 */
export function isByWriter({ options }: Step, { role }: Peer): boolean {
  return role === 'server' || (role === undefined && options.judge === undefined)
}

/** Peers that get the same interval share its compact encoding. */
const briefIn = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity(({ delta }: Interval<AnyCrdt>) => briefOf(type, delta)),
)

/** Encodes the changes that a recipient lacks, from an outbox position on. */
export function payloadOf(
  { options, state }: Step,
  first: number,
  reader: Reader,
  isOfOne = false,
  bytesMax = options.windowBytes,
): Payload | undefined {
  const { type, isReliable, windowBytes, messageBytes } = options
  const [interval, outbox] = outboxInterval(type, state.outbox, first, reader, bytesMax, isOfOne)
  state.outbox = outbox
  if (interval === undefined) return undefined
  const { delta, upTo, isWhole } = interval
  const bytes = interval.bytes && interval.bytes.length > messageBytes ? undefined : interval.bytes
  const { seen } = delta
  const flight = {
    upTo,
    bytes: bytes?.length ?? windowBytes,
    seen,
    after: upTo === outboxEnd(outbox) ? state.replica.seen : seen,
  }
  return { flight, bytes, brief: isReliable ? briefIn(type)(interval) : undefined, delta, isWhole }
}
