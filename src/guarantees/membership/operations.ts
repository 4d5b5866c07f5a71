/**
 * The steps that strong and quorum fields share: admitting and running operations, and checking and refusing requests.
 *
 * Counting and retries belong to the operation itself (`quorum/protocols/operation.ts`).
 * docs/internals/node.md#strong-data has the terms.
 */

import { show } from '../../core/base/error'
import { failed, type OperationId, type Outcome, operationId, unknown } from '../../core/base/outcome'
import type { ChangeFilter } from '../../protocol/base/change-filter'
import { votersOf } from '../../protocol/base/members'
import type { Connected } from '../../protocol/base/peer-event'
import { cancelTimer, note, persist, reply, send, setTimer, votingWith } from '../../protocol/kernel/effects'
import type { RequestEvent } from '../../protocol/kernel/node-event'
import type { StepContext } from '../../protocol/kernel/part'
import type { NodeState } from '../../protocol/state/node-state'
import { fieldsIn, type Groups, hiddenFor, hidesAll } from '../../protocol/state/partial-state'
import type { BlobReader } from '../../protocol/wire/blobs'
import type { AskName, DeniedMessage, NodeMessage } from '../../protocol/wire/node-message'
import type { OperationEffect } from '../../quorum/protocols/operation'
import { askFor, sendMembers } from './part'

/** A running operation. */
export interface Run {
  readonly id: OperationId
  /** Distinguishes the runs of one operation, even across restarts. */
  readonly attempt: number
  /** The version of the member list that its requests were sent with. */
  readonly epoch: number
}

/** Handles the effects of one step of an operation. */
export interface RunHost<Ask, Value> {
  readonly part: string
  /** Replaces the length of a timer that the operation sets. */
  readonly timerMs?: (afterMs: number) => number
  ask(to: string, name: AskName, ask: Ask): void
  done(outcome: Outcome<Value>): void
}

export type RunTimer = readonly [part: string, kind: 'run', attempt: number, name: string]

/** The default limit of running and waiting operations, for each guarantee. */
export const operationsMaxDefault = 1000

/** Returns true if a store votes in the current epoch. */
export const isVoter = (node: Pick<NodeState, 'members'>, name: string): boolean =>
  votersOf(node.members).includes(name)

export const hasVote = (node: Pick<NodeState, 'members' | 'self'>): boolean => isVoter(node, node.self)

/** Returns the event that opened the connection to a peer, or undefined if there is none. */
export const connectionOf = (node: Pick<NodeState, 'outbox'>, peer: string): Connected | undefined =>
  node.outbox.contacts.get(peer)?.event

export function setVoting(context: StepContext, changes: Partial<NodeState['voting']>): void {
  context.voting = votingWith(context.voting, changes)
}

/** Returns the running and the waiting operations of strong or quorum fields. */
export function operationsIn<Item>(state: {
  readonly running: readonly NoInfer<Item>[]
  readonly waiting: readonly Item[]
}): readonly Item[] {
  return [...state.running, ...state.waiting]
}

/** Drops the oldest entry of a map that has grown beyond `max`. */
export function capSize<Key, Value>(map: Map<Key, Value>, max: number): Map<Key, Value> {
  if (map.size > max) map.delete(map.keys().next().value as Key)
  return map
}

/** Returns why a node with `count` operations cannot start another, or undefined if it can. */
export function admissionProblem(context: StepContext, count: number, operationsMax: number): string | undefined {
  if (context.isRemoved) return removed
  if (votersOf(context.members).length === 0) return noMembers(context.self)
  if (count < operationsMax) return undefined
  note(context, 'operation refused')
  return `${operationsMax} operations are in progress. Retry later.`
}

/** The number of a new run. It has 52 bits, so answers from before a restart match none. */
export function newAttempt({ moment }: StepContext, count: number): number {
  return moment.random * 1_048_576 + (count % 1_048_576)
}

export function carryOutRun<Ask, Value>(
  context: StepContext,
  { id: operation, attempt }: Run,
  effects: readonly OperationEffect<Ask, Value>[],
  { part, timerMs, ask, done }: RunHost<Ask, Value>,
): void {
  for (const effect of effects) {
    const { kind } = effect
    if (kind === 'ask') ask(effect.to, { operation, attempt, call: effect.call }, effect.ask)
    else if (kind === 'note') note(context, effect.note)
    else if (kind === 'done') done(effect.outcome)
    else {
      const timer: RunTimer = [part, 'run', attempt, effect.timer]
      if (kind === 'cancel') cancelTimer(context, timer)
      else setTimer(context, timer, timerMs?.(effect.afterMs) ?? effect.afterMs)
    }
  }
}

/** Each version of a run is a new object, so runs are compared by attempt. */
type Attempted = Pick<Run, 'attempt'>

export function runOf<R extends Attempted>(running: readonly R[], attempt: number): R | undefined {
  return running.find(each => each.attempt === attempt)
}

export function withRun<R extends Attempted>(running: readonly R[], next: R): readonly R[] {
  return running.map(each => (each.attempt === next.attempt ? next : each))
}

export function withoutRun<R extends Attempted>(running: readonly R[], { attempt }: Attempted): readonly R[] {
  return running.filter(each => each.attempt !== attempt)
}

/** Returns the run that an answer belongs to, or undefined if it has ended. */
export function answeredRun<R extends Run>(
  context: StepContext,
  running: readonly R[],
  { operation, attempt }: AskName,
): R | undefined {
  const run = running.find(each => each.attempt === attempt && each.id === operation)
  if (run === undefined) note(context, 'late answer dropped')
  return run
}

/** Turns `failed` into `unknown`, for a change that an earlier attempt may have made. */
export function asUnknown<Value>(id: OperationId, outcome: Outcome<Value>): Outcome<Value> {
  if (outcome.kind !== 'failed') return outcome
  const { kind: _, reason, ...answers } = outcome
  return unknown(id, reason, answers)
}

/** Returns an id for an operation that the node starts by itself. */
export function ownId(context: StepContext): OperationId {
  return operationId(`${context.self} ${context.life}`, countRun(context) + 1)
}

/** Counts a new run, and returns the number of earlier ones. */
export function countRun(context: StepContext): number {
  const { runs } = context.voting
  setVoting(context, { runs: runs + 1 })
  return runs
}

/** Returns true if this node may read none of the fields of a key. */
export const isHiddenFromSelf = (context: StepContext, groups: Groups, key: string): boolean =>
  hidesAll(groups, key, context.partial.denied)

/** Refuses this node's own request for a hidden key, as the members would. */
export function refuseHiddenRequest(
  context: StepContext,
  groups: Groups,
  key: string,
  { operation, isRetry }: RequestEvent<unknown>,
): void {
  const reason = `The server does not let this store read ${namesIn(groups, key)}.`
  reply(context, operation, isRetry ? unknown(operation, reason) : failed(reason))
}

/** Returns true if a peer may read none of the fields of a key. */
export const isHiddenFrom = (context: StepContext, groups: Groups, peer: string, key: string): boolean =>
  hidesAll(groups, key, hiddenFor(context, peer))

/** Denies a peer's request for a key that is hidden from it. */
export function denyHiddenAsk(
  context: StepContext,
  groups: Groups,
  from: string,
  { to, name, key }: Pick<DeniedMessage, 'to' | 'name'> & { readonly key: string },
): void {
  note(context, 'ask for a hidden field')
  deny(context, from, to, name, `This store may not read ${namesIn(groups, key)}.`)
}

const namesIn = (groups: Groups, key: string): string => fieldsIn(groups, key).join(', ')

/**
 * Reacts to a request from another epoch, which must not be answered. The outdated node receives the later member list,
 * and the sender retries.
 */
export function reconcileEpochs(context: StepContext, from: string, epoch: number): void {
  const isEarlier = epoch < context.members.epoch
  note(context, isEarlier ? 'ask of an earlier epoch' : 'ask of a later epoch')
  if (isEarlier) sendMembers(context, from)
  else askFor(context, from)
}

/** Returns true if a request is from the current epoch, and this member is not checking whether it lost data. */
export const canAnswerNow = ({ members, voting }: StepContext, epoch: number): boolean =>
  epoch === members.epoch && voting.deferred === undefined

/** Handles a request that cannot be answered now. One from the current epoch is held back, if there is room. */
export function postponeRequest(context: StepContext, from: string, epoch: number, message: NodeMessage): void {
  const { deferred } = context.voting
  if (epoch !== context.members.epoch) reconcileEpochs(context, from, epoch)
  else if (deferred !== undefined && deferred.length < operationsMaxDefault)
    setVoting(context, { deferred: [...deferred, { from, message }] })
}

/**
 * Returns true if this member has lost data, and its answer could hide an acknowledged write from a quorum of this
 * size.
 *
 * It cannot if the quorum needs all members and only this one has lost data. That lets one of two members catch up.
 * Without a `key`, the answer is for any data.
 */
export function abstains(
  { self, voting: { lost, stopped }, members: { members } }: StepContext,
  size: number,
  key?: string,
): boolean {
  if (key !== undefined && stopped?.includes(key) === false) return false
  if (!lost.has(self) || !members.includes(self)) return false
  return size < members.length || members.length === 1 || lost.size > 1
}

/** Adds the damaged records with a prefix to those that the node reports. */
export function noteDamaged(context: StepContext, prefix: string, damaged: readonly string[]): void {
  context.damaged = [...context.damaged, ...damaged.filter(record => record.startsWith(prefix))]
}

/** Deletes the record of each key in `keys` that is damaged, and returns the remaining keys. */
export function dropDamaged(context: StepContext, prefix: string, keys: readonly string[]): readonly string[] {
  const damaged = keys.filter(key => context.damaged.includes(prefix + key))
  for (const key of damaged) persist(context, prefix + key, undefined)
  return keys.filter(key => !damaged.includes(key))
}

/** The reason why the operations of a removed member end. */
export const removed = 'This store is no longer a member. Open it with a new replica name.'

const noMembers = (self: string): string =>
  `No members are known. Open the store with members: [${JSON.stringify(self)}] ` +
  'if it is the only member, or with the names of all members.'

/** Returns the reason for a rejected change, cut to the length that a message allows. */
export function rejectedBy(self: string, data: readonly string[], why: string): string {
  const what = data.length === 0 ? 'the members' : data.map(name => show(name)).join(', ')
  return `${show(self)} rejected a change of ${what}. ${why}`.slice(0, 1000)
}

/** Denies a peer's request. Earlier releases do not know `denied`, so a `refusal` follows. */
export function deny(context: StepContext, peer: string, to: 'strong' | 'quorum', name: AskName, reason: string): void {
  send<DeniedMessage>(context, peer, { to, kind: 'denied', name, reason })
  sendRefusal(context, peer, to, name)
}

/** Answers that a request had no effect, and never will. */
export function sendRefusal(context: StepContext, peer: string, to: 'strong' | 'quorum', name: AskName): void {
  send<Pick<DeniedMessage, 'to' | 'name'> & { kind: 'refusal' }>(context, peer, { to, kind: 'refusal', name })
}

/** Describes a peer's own change of some fields for the change filter. */
export function changeBy(
  from: string,
  of: FilteredChange['of'],
  data: readonly string[],
  value: FilteredChange['value'] = {},
): FilteredChange {
  return { of, from, writers: [from], data, value }
}

type FilteredChange = Parameters<ChangeFilter>[0]

/** Replaces the reason of a failure if this node was removed from the members. */
export function withRemovalReason<T>({ isRemoved }: StepContext, outcome: Outcome<T>): Outcome<T> {
  return isRemoved && outcome.kind !== 'ok' ? { ...outcome, reason: removed } : outcome
}

/** Reads the index of one of `choices`. Throws `DecodeError` for any other number. */
export function readChoice<Choice>(
  { head }: BlobReader,
  choices: readonly Choice[],
  expected: string,
  code?: 'upgrade',
): Choice {
  const number = head.uint()
  return choices[number] ?? head.refuse(expected, number, code)
}
