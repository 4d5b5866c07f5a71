// A node with the parts of all guarantees passed directly, and the types of all their messages, requests and states.

import type { Machine } from '../../../src/core/base/machine'
import type { Self } from '../../../src/core/base/protocol'
import type { Limits } from '../../../src/core/codec/format'
import { ageCodec, agePart } from '../../../src/guarantees/bounded/part'
import type { AgeMessage, Bounds, WithAges } from '../../../src/guarantees/bounded/state'
import { operationsMaxDefault } from '../../../src/guarantees/membership/operations'
import { membershipPart } from '../../../src/guarantees/membership/part'
import type { QuorumMessage } from '../../../src/guarantees/quorum/codec'
import { quorumCodec } from '../../../src/guarantees/quorum/codec'
import type { Quorum } from '../../../src/guarantees/quorum/declaration'
import { quorumPart } from '../../../src/guarantees/quorum/part'
import type { QuorumRequest, WithQuorum } from '../../../src/guarantees/quorum/state'
import { type RecoveryMessage, recoveryCodec } from '../../../src/guarantees/recovery/codec'
import { recoveryPart } from '../../../src/guarantees/recovery/part'
import { strongCodec } from '../../../src/guarantees/strong/codec'
import type { StrongMessage, StrongRequest } from '../../../src/guarantees/strong/messages'
import { agreedPart } from '../../../src/guarantees/strong/part'
import type { WithStrong } from '../../../src/guarantees/strong/state'
import type { WeakMessage, WeakRequest } from '../../../src/guarantees/weak/codec'
import { weakCodec } from '../../../src/guarantees/weak/codec'
import { weakPart } from '../../../src/guarantees/weak/part'
import type { WeakTimes, WithWeak } from '../../../src/guarantees/weak/state'
import { node as kernel, type NodeCode } from '../../../src/node/node'
import type * as events from '../../../src/node/node-event'
import type { CancelRequest, ReplicatedRequest } from '../../../src/node/node-event'
import type { MembersMessage, ReplicatedMessage } from '../../../src/node/node-message'
import type * as states from '../../../src/node/node-state'
import type { MessageCodec } from '../../../src/node/part'
import { rebase } from '../../../src/node/rebase/rebase'
import { peers } from '../../../src/node/replicated/peers'
import { schemaCodec } from '../../../src/node/schema/part'
import { allExtensions } from '../../../src/node/sync/full-sync'
import * as connection from '../../../src/node/wire/connection-codec'
import { retiredCodec } from '../../../src/node/wire/retired-codec'
import * as wire from '../../../src/node/wire/wire'
import type { AnyCrdt } from '../../../src/types/contract'
import { oldServer, type Retiring } from './old-server'

export type NodeMessage =
  | ReplicatedMessage
  | MembersMessage
  | StrongMessage
  | QuorumMessage
  | WeakMessage
  | AgeMessage
  | RecoveryMessage
export type NodeRequest<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> =
  | ReplicatedRequest<E, C>
  | CancelRequest
  | StrongRequest
  | QuorumRequest
  | WeakRequest
export type NodeState<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> = states.NodeState<E, C> &
  WithStrong &
  WithQuorum &
  WithWeak &
  WithAges
export type NodeEvent<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> = events.NodeEvent<
  NodeMessage,
  NodeRequest<E, C>
>
export type NodeEffect = events.NodeEffect<NodeMessage>
export type NodeMachine<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt> = Machine<
  NodeState<E, C>,
  NodeEvent<E, C>,
  NodeEffect
>

export interface NodeOptions<E extends AnyCrdt = AnyCrdt, C extends AnyCrdt = AnyCrdt>
  extends states.NodeOptions<E, C>,
    Retiring {
  readonly strong: readonly string[]
  readonly weak?: readonly WeakTimes[]
  readonly quorum?: { readonly [key: string]: Quorum<AnyCrdt> }
  readonly bounds?: Bounds
  readonly operationsMax?: number
  /** Whether it numbers its writes, as a store does. Stories that list the effects of each step leave that out. */
  readonly recovers?: boolean | undefined
  /** Changes the code that the node gets. */
  readonly code?: (all: NodeCode) => NodeCode
}

export function node<E extends AnyCrdt, C extends AnyCrdt>(
  options: NodeOptions<E, C>,
): (self: Self) => NodeMachine<E, C> {
  const {
    strong,
    weak = [],
    quorum = {},
    bounds = {},
    operationsMax = operationsMaxDefault,
    groups = {},
    changeFilter,
    code = all => all,
  } = options
  return (options.retireMin === undefined ? kernel : oldServer)(
    options,
    code({
      parts: [
        membershipPart(options.sync?.isReliable === true, changeFilter, peers.areAble),
        weakPart(weak, changeFilter),
        agreedPart({ keys: strong, fields: [], operationsMax, changeFilter }, groups),
        quorumPart(quorum, options, operationsMax),
        agePart(bounds),
        ...(options.recovers ? [recoveryPart(options, true)] : []),
      ],
      findPart: () => undefined,
      sync: allExtensions,
      rebase: () => rebase,
      peers: () => peers,
    }),
  ) as never
}

const byName = new Map<string, MessageCodec>(
  Object.entries({
    strong: strongCodec,
    quorum: quorumCodec,
    weak: weakCodec,
    age: ageCodec,
    recovery: recoveryCodec,
    schema: schemaCodec,
  }),
)
const codecs: wire.Codecs = name => (name === 'retired' ? (retiredCodec as never) : byName.get(name))

export const encodeMessage = (message: NodeMessage) => wire.encodeMessage(message, codecs)
export const decodeMessage = (bytes: Uint8Array, limits: Limits = {}) =>
  wire.decodeMessage(bytes, limits, codecs) as NodeMessage

export type ConnectionCodec = Pick<connection.ConnectionCodec, 'changes'> & {
  encode: typeof encodeMessage
  decode: (bytes: Uint8Array, limits: Limits) => NodeMessage
}
export const connectionCodec = (isShort: boolean, last: connection.LastShort, tables?: connection.Tables) =>
  connection.connectionCodec(isShort, last, codecs, tables) as ConnectionCodec
