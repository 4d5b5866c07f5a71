// A node with the parts of all guarantees passed directly, and the types of all their messages, requests and states.

import type { Limits } from '../../../src/codec/format'
import type { Machine, Self } from '../../../src/core/base/protocol'
import type { AgeMessage, Bounds, WithAges } from '../../../src/guarantees/bounded/age'
import { ageCodec, agePart } from '../../../src/guarantees/bounded/part'
import { epochs } from '../../../src/guarantees/membership/epochs'
import { operationsMaxDefault } from '../../../src/guarantees/membership/operations'
import { membershipPart } from '../../../src/guarantees/membership/part'
import type { QuorumMessage } from '../../../src/guarantees/quorum/codec'
import { quorumCodec } from '../../../src/guarantees/quorum/codec'
import { quorumPart } from '../../../src/guarantees/quorum/part'
import type { QuorumRequest, WithQuorum } from '../../../src/guarantees/quorum/state'
import { recoveryPart } from '../../../src/guarantees/recovery/part'
import { type RecoveryMessage, recoveryCodec } from '../../../src/guarantees/recovery/report'
import { member } from '../../../src/guarantees/strong/member'
import { agreedPart } from '../../../src/guarantees/strong/part'
import { rowServer } from '../../../src/guarantees/strong/rows/row-server'
import type { WithStrong } from '../../../src/guarantees/strong/state/strong-state'
import { strongCodec } from '../../../src/guarantees/strong/wire/message-codec'
import type { StrongMessage, StrongRequest } from '../../../src/guarantees/strong/wire/messages'
import type { WeakMessage, WeakRequest } from '../../../src/guarantees/weak/codec'
import { weakCodec } from '../../../src/guarantees/weak/codec'
import { weakPart } from '../../../src/guarantees/weak/part'
import type { WeakTimes, WithWeak } from '../../../src/guarantees/weak/state'
import type * as events from '../../../src/protocol/kernel/node-event'
import type { CancelRequest, ReplicatedRequest } from '../../../src/protocol/kernel/node-event'
import { node as kernel, type NodeCode } from '../../../src/protocol/node'
import { oldStorage } from '../../../src/protocol/old-storage/old-storage'
import { uploading } from '../../../src/protocol/outbox/client/uploading'
import { deciding } from '../../../src/protocol/outbox/deciding'
import { serving } from '../../../src/protocol/outbox/serving'
import { settling } from '../../../src/protocol/outbox/settling'
import { offerAgain } from '../../../src/protocol/replicated/offer'
import { peers } from '../../../src/protocol/replicated/peers'
import { schemaCodec } from '../../../src/protocol/schema-versions/part'
import type * as states from '../../../src/protocol/state/node-state'
import type { Topology } from '../../../src/protocol/state/outbox-state'
import { allExtensions } from '../../../src/protocol/sync/full-sync'
import * as connection from '../../../src/protocol/wire/connection-codec'
import type { ClassMessage, MembersMessage, MessageCodec } from '../../../src/protocol/wire/node-message'
import { outboxCodec } from '../../../src/protocol/wire/outbox-codec'
import type { OutboxMessage } from '../../../src/protocol/wire/outbox-messages'
import * as wire from '../../../src/protocol/wire/wire'
import { sequenceRules } from '../../../src/replica/sequence-rules'
import { ownLevel } from '../../../src/runtime/connections/earlier-releases'
import type { Quorum } from '../../../src/schema/fields/quorum'
import type { AnyCrdt } from '../../../src/types/contract'

/** A test may replace `get`, to see which steps need a member's half of strong data. */
export const memberCode = { get: () => member }

export type NodeMessage =
  | ClassMessage
  | OutboxMessage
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
  extends Omit<states.NodeOptions<E, C>, 'topology'> {
  /** By default it decides about changes itself, so that it also syncs over a network that loses messages. */
  readonly topology?: Partial<Topology>
  readonly strong: readonly string[]
  readonly fields?: Parameters<typeof agreedPart>[0]['fields']
  readonly weak?: readonly WeakTimes[]
  readonly quorum?: { readonly [key: string]: Quorum<AnyCrdt> }
  readonly bounds?: Bounds
  readonly operationsMax?: number
  /** True to number writes for recovery, as a store does. Tests that list the effects of each step turn it off. */
  readonly recovers?: boolean | undefined
  /** Changes the code that the node gets. */
  readonly code?: (all: NodeCode) => NodeCode
}

const ownServer: Topology = {
  decides: true,
  authorizes: false,
  dials: 0,
  mayDial: false,
  isRelayed: false,
  hasPeers: true,
}

/** The topology of a client, whose changes wait in its outbox. */
export const asClient: Partial<Topology> = { decides: false, dials: 1 }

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
  const whole = { ...options, topology: { ...ownServer, ...options.topology } }
  return kernel(
    whole,
    code({
      parts: [
        membershipPart(options.sync?.isReliable === true, changeFilter, () => epochs),
        weakPart(weak, changeFilter),
        agreedPart(
          {
            keys: strong,
            fields: options.fields ?? [],
            operationsMax,
            changeFilter,
            member: () => memberCode.get(),
            rowServer: () => rowServer,
          },
          groups,
        ),
        quorumPart(quorum, whole, operationsMax),
        agePart(bounds),
        ...(options.recovers ? [recoveryPart(whole, [...strong, ...Object.keys(quorum)])] : []),
      ],
      findPart: () => undefined,
      sync: allExtensions,
      oldStorage: () => oldStorage,
      offer: () => offerAgain,
      serving: () => serving,
      deciding: () => deciding,
      settling: () => settling,
      sequences: () => sequenceRules,
      uploading: () => uploading,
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
    outbox: outboxCodec,
  }),
)
const codecs: wire.Codecs = name => byName.get(name)

/** Returns a broadcast as one `send` effect for each peer, and any other effect as it is. */
export function unicasts(effect: NodeEffect): readonly Exclude<NodeEffect, { kind: 'broadcast' }>[] {
  if (effect.kind !== 'broadcast') return [effect]
  const { of, message, lives } = effect
  return effect.to.map((to, i) => ({ kind: 'send', to, message: { to: of, sync: { ...message, to: lives[i]! } } }))
}

export const encodeMessage = (message: NodeMessage) => wire.encodeMessage(message, codecs)
export const decodeMessage = (bytes: Uint8Array, limits: Limits = {}) =>
  wire.decodeMessage(bytes, limits, codecs) as NodeMessage

export type ConnectionCodec = Pick<connection.ConnectionCodec, 'changes'> & {
  encode: typeof encodeMessage
  decode: (bytes: Uint8Array, limits: Limits) => NodeMessage
}
export const connectionCodec = (
  isShort: boolean,
  last: connection.LastShort,
  tables?: connection.Tables,
  level = ownLevel,
) => connection.connectionCodec(isShort ? level : 0, last, codecs, tables) as ConnectionCodec
