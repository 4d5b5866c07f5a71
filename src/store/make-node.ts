/** Assembles the node of a store, its pure state machine, from the parts that its plan (the analyzed schema) needs. */

import type { Self } from '../core/base/protocol'
import { membershipPart } from '../guarantees/membership/part'
import { runtimeOf, runtimes } from '../guarantees/runtimes'
import type { ChangeFilter } from '../protocol/base/change-filter'
import type { Part } from '../protocol/kernel/part'
import { type NodeMachine, node, type OwnPart } from '../protocol/node'
import type { OutboxCode } from '../protocol/outbox/common/settings'
import type { ReplicatedCode } from '../protocol/replicated/peers'
import { schemaPart } from '../protocol/schema-versions/part'
import type { NodeOptions } from '../protocol/state/node-state'
import type { Topology } from '../protocol/state/outbox-state'
import { messageBytesDefault } from '../protocol/sync/core/item-size'
import type { MessageCodec } from '../protocol/wire/node-message'
import { outboxCodec } from '../protocol/wire/outbox-codec'
import type { Codecs } from '../protocol/wire/wire'
import { linkLimits } from '../runtime/connections/link-options'
import type { StoreOptions } from '../runtime/options'
import { fieldsWith, keysOf, type Plan } from '../runtime/plan'
import type { RowOptions } from '../runtime/row-handles'
import type { Guarantee } from '../schema/catalog'
import { features } from './features'
import { hasSame } from './make-plan'
import { versionsOf } from './versions'

/** The sizes and ages at which a node tidies its data. */
export type Thresholds = Pick<
  NodeOptions,
  'snapshotBytes' | 'compactMs' | 'compactDots' | 'compactAgainMs' | 'pastWritersMin' | 'pastAfterMs'
>

/** Replaces the defaults in the nodes that start from now on. Only simulations set it, and no entry exports it. */
export const simulated: { thresholds?: Thresholds | undefined } = {}

/** The settings that stores must have in common to share a node machine. */
type NodeLimits = Pick<StoreOptions, 'sync' | 'limits'> &
  RowOptions &
  typeof simulated &
  Topology & {
    readonly isVolatile: boolean
    readonly isFiltered: boolean
    readonly fitting: number
    readonly rowMaps: readonly string[] | undefined
  }

/** Nodes of one plan differ only in their names and change filters, so they share their parts. */
const makers = /* @__PURE__ */ new WeakMap<Plan, { readonly how: NodeLimits; readonly make: NodeMaker }>()

/** The change filter of the node whose step is running. */
const stepping: { filter?: ChangeFilter | undefined } = {}
const steppingFilter: ChangeFilter = (change, isOfRights) => (stepping.filter as ChangeFilter)(change, isOfRights)

/** Makes nodes, and encodes their messages. */
export interface NodeMaker {
  readonly node: (self: Self, own?: OwnPart) => NodeMachine
  readonly codecs: Codecs
}

/** The code of the plan's guarantees must be loaded. */
export function nodeMaker(
  plan: Plan,
  options: StoreOptions,
  isVolatile: boolean,
  changeFilter: ChangeFilter | undefined,
): NodeMaker {
  const { sync, limits, connections } = options
  // Leaves a sixteenth for the envelope of a message.
  const fitting = Math.floor({ ...linkLimits, ...connections }.messageBytesMax * (15 / 16))
  const how: NodeLimits = {
    isVolatile,
    isFiltered: changeFilter !== undefined,
    fitting,
    onDemand: JSON.stringify(options.onDemand),
    keepRows: options.keepRows,
    rowMaps: options.authorize && options.rules?.rowMaps,
    ...topologyOf(options),
    ...simulated,
    ...(sync && { sync }),
    ...(limits && { limits }),
  }
  const last = makers.get(plan)
  const known = last !== undefined && hasSame(last.how, how) ? last : { how, make: makerOf(plan, how) }
  makers.set(plan, known)
  return changeFilter
    ? { ...known.make, node: (self, own) => filtered(known.make.node(self, own), changeFilter) }
    : known.make
}

/** Derives the role of a store from its options. */
export function topologyOf({ peers = [], authorize, canApply, engine, actions }: StoreOptions): Topology {
  return {
    decides: Boolean(authorize || canApply || actions) || peers.some(({ role }) => role === 'server'),
    authorizes: authorize !== undefined,
    dials: peers.filter(({ role }) => role === 'client').length,
    mayDial: peers.some(({ role }) => role === undefined),
    isRelayed: engine?.relay !== undefined,
    hasPeers: peers.length > 0,
  }
}

function filtered(machine: NodeMachine, changeFilter: ChangeFilter): NodeMachine {
  return {
    initial: machine.initial,
    partsIn: machine.partsIn,
    step(state, event) {
      // A change filter may change another store, which nests that store's step in this one. So the outer filter is
      // restored afterwards.
      const outer = stepping.filter
      stepping.filter = changeFilter
      try {
        return machine.step(state, event)
      } finally {
        stepping.filter = outer
      }
    },
  }
}

function makerOf(plan: Plan, how: NodeLimits): NodeMaker {
  const changeFilter = how.isFiltered ? steppingFilter : undefined
  const options = nodeOptions(plan, how, changeFilter)
  const { description, translator } = versionsOf(plan)
  const schema = schemaPart(description, translator, how.isVolatile)
  const made = new Map<string, Part>([[schema.name, schema]])
  function makePart(name: string): Part | undefined {
    if (name === 'recovery') return features.recovery.get().recoveryPart(options, keysOf(plan.agreed))
    if (name === 'tabs') return serving().tabsPart(options)
    if (name === 'rows') return features.rows.get().rowsPartOf(plan, how, options, replicatedCode)
    if (name === 'calls' || name === 'actions') return features.calls.get().partOf(name, options)
    const owner = name === 'strong rows' ? 'strong' : name
    const guarantee = (Object.keys(runtimes) as Guarantee[]).find(each => runtimes[each].part === owner)
    return guarantee && runtimeOf(guarantee).part?.(fieldsWith(plan, guarantee), options, name)
  }

  function findPart(name: string): Part | undefined {
    const known = made.get(name)
    if (known !== undefined) return known
    const part = makePart(name)
    if (part !== undefined) made.set(name, part)
    return part
  }
  const own = plan.guarantees.flatMap(name => runtimes[name].part ?? []).flatMap(name => findPart(name) ?? [])
  const parts = [membershipPart(options.sync?.isReliable === true, changeFilter, epochs), ...own]
  const { datum } = plan.agreed[0] ?? {}
  const live = datum && runtimeOf(datum.guarantee).livePart?.(keysOf(plan.agreed), options.groups ?? {})
  if (live !== undefined) {
    made.set(live.name, live)
    parts.push(live, findPart('recovery') as Part)
  }
  if (how.onDemand) parts.push(findPart('rows') as Part)
  return {
    node: node(options, { ...replicatedCode, ...outboxCodeOf(plan), schema, parts, findPart }),
    codecs(name) {
      return name === 'outbox' ? (outboxCodec as MessageCodec) : findPart(name)?.codec
    },
  }
}

const epochs = () => features.epochs.get().epochs
const serving = () => features.serving.get().serving
const peers = () => features.peers.get().peers

const sequences = () => features.sequenceRules.get().sequenceRules

function outboxCodeOf(plan: Plan): OutboxCode {
  /** The rules for a schema's sequences load with the first rejection, since a later one may find the page offline. */
  function withSequences<Code>(code: Code): Code {
    if (features.rejections.get().needsSequenceRules(plan)) sequences()
    return code
  }
  return {
    serving,
    deciding: () => withSequences(features.deciding.get().deciding),
    settling: () => withSequences(features.rejections.get().settling),
    sequences,
    uploading: () => features.uploading.get().uploading,
  }
}

const replicatedCode: ReplicatedCode = {
  oldStorage: () => features.oldStorage.get().oldStorage,
  offer: () => features.offer.get().offerAgain,
  peers,
  sync: {
    receiving: () => peers().receiving,
    ranges: () => features.ranges.get().ranges,
    fragments: () => features.fragments.get().fragments,
    sending: () => features.sending.get().sending,
    isLoaded: name => features[name].isLoaded(),
  },
}

function nodeOptions(
  plan: Plan,
  { isVolatile, fitting, sync, limits, rowMaps, thresholds, ...topology }: NodeLimits,
  changeFilter: ChangeFilter | undefined,
): NodeOptions {
  const grouped = plan.fields.filter(({ name, key }) => key !== name)
  const namesOf = (key: string) => grouped.filter(field => field.key === key).map(({ name }) => name)
  return {
    ...thresholds,
    eventual: plan.eventual,
    causal: plan.causal,
    isOrdered: plan.isOrdered,
    topology: { ...topology, ruledMaps: plan.local.filter(({ label }) => rowMaps?.includes(label)) },
    groups: Object.fromEntries(keysOf(grouped).map(key => [key, namesOf(key)])),
    isVolatile,
    ...(limits && { limits }),
    sync: {
      isReliable: true,
      clockAheadMs: 300_000,
      messageBytes: Math.min(messageBytesDefault, fitting),
      ...sync,
      ...(limits && { limits }),
    },
    ...(changeFilter && { changeFilter }),
  }
}
