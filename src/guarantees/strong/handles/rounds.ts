/** Starts the operations of strong fields on the members or the engine, for one call or for several. */

import { duration } from '../../../core/base/duration'
import { memoByIdentity } from '../../../core/base/memo'
import { failed, type OperationId, type Outcome, ok, unknown } from '../../../core/base/outcome'
import type { NodeReply } from '../../../protocol/kernel/node-event'
import { askMembers, checksEachChange, startOnNode } from '../../../runtime/ask-members'
import type { Attempt, Combined, Protocol, Reply, Share, Started } from '../../../runtime/calls/round'
import { type SharedCall, sharedCallOf } from '../../../runtime/calls/shared-ids'
import type { StoreContext } from '../../../runtime/context'
import { type Field, fieldsWith, type Plan } from '../../../runtime/plan'
import type { AskOptions } from '../../../runtime/receipt'
import type { Unreachable } from '../../../schema/facts'
import { lastValueOf, type WithLastValues } from '../../live/last-values'
import { capSize, hasVote } from '../../membership/operations'
import { hasRows } from '../../row-log/used-keys'
import type { RegisterValue } from '../register/register-value'
import { isDigest, resultDropped, withDigest } from '../register/results'
import type { RegisterChange, StrongRequest } from '../wire/messages'
import { runShared, type SharedRecord, type SharedRun } from './shared-change'

/** A handle's request. Only an engine can change several `keys` at once. */
export type FieldRequest = Exclude<StrongRequest, { readonly kind: 'members' }> & { readonly keys: readonly string[] }

/** A shared operation, one of whose calls may be retried. */
interface Unresolved {
  readonly since: number
  /** Its runs on this store. */
  readonly runs: SharedRun[]
  /** The result that the register has stored. */
  agreed?: SharedRecord
}

const unresolvedMax = 64
const recordDropped =
  'This operation may have been applied, but its result is no longer stored. Read the value to find out.'

/**
 * The registers that hold a map or set. Their fields are requested separately, so that using a small field does not
 * transfer the map.
 */
const keysWithRows = /* @__PURE__ */ memoByIdentity(
  (plan: Plan) => new Set(fieldsWith(plan, 'strong').flatMap(({ key, type }) => (hasRows(type) ? [key] : []))),
)

function savedEntries(context: StoreContext, fields: readonly Field[]): RegisterValue | undefined {
  const saved = fields.map(({ name }) => lastValueOf(context.state<WithLastValues>(), name)).filter(data => !!data)
  return saved.length > 1 ? Object.fromEntries(saved.flatMap(Object.entries)) : saved[0]
}

/** Reads or changes registers, in the engine if there is one. Only an engine can change several at once. */
export function ask(
  context: StoreContext,
  fields: readonly Field[],
  change: RegisterChange | undefined,
  otherwise: Unreachable,
  options: AskOptions,
): Promise<Reply> {
  const { strong } = context
  const keys = [...new Set(fields.map(({ key }) => key))] as [string, ...string[]]
  const [key] = keys
  const rows =
    strong === undefined && keysWithRows(context.plan).has(key)
      ? { fields, known: savedEntries(context, fields) }
      : undefined
  const about = { key, keys, otherwise, rows }
  const request: FieldRequest = change === undefined ? { kind: 'read', ...about } : { kind: 'update', change, ...about }
  const isRead = change === undefined
  // An engine answers reads beside a running write, so they have their own queue.
  const queues = strong && isRead ? keys.map(each => `\u0001read ${each}`) : keys
  const { label } = fields[0] as Field
  const protocol = strongProtocol(context)
  const asked = askMembers(
    context,
    { kind: 'strong', label, keys: queues, protocol, request, isRead, otherwise, engine: strong },
    options,
  )
  return strong && change ? asked.finally(() => context.watchers.notify()) : asked
}

const strongProtocol: (context: StoreContext) => Protocol<FieldRequest> = /* @__PURE__ */ memoByIdentity(protocolOf)

/** The state that a store keeps between its rounds. */
interface Rounds {
  readonly context: StoreContext
  /** The position of each register in its last reply. */
  readonly places: Map<string, number>
  readonly unresolved: Map<OperationId, Unresolved>
}

function protocolOf(context: StoreContext): Protocol<FieldRequest> {
  const rounds: Rounds = { context, places: new Map(), unresolved: new Map() }
  return {
    start(request, attempt) {
      const call = request.kind === 'update' && attempt.operation && sharedCallOf(attempt.operation)
      return call ? resume(rounds, request, attempt, call) : run(rounds, request, attempt)
    },
    isSameRead: hasSameRows,
    canCombine: (first, next) => canCombine(context, first, next),
    combine: (shares, attempt) => combine(rounds, shares, attempt),
  }
}

function run({ context, places }: Rounds, request: FieldRequest, attempt: Attempt): Started {
  const kind = { isRead: request.kind === 'read', isQueued: request.otherwise === 'queue' }
  const started = context.strong?.start(request, attempt) ?? startOnNode(context, request, attempt, kind)
  started.outcome
    .then(reply => reply.kind === 'ok' && 'place' in reply.value && places.set(request.key, reply.value.place))
    .catch(context.onError)
  return started
}

function canCombine(context: StoreContext, first: FieldRequest, next: FieldRequest): boolean {
  if (context.strong !== undefined || hasVote(context.state())) return true
  if (checksEachChange(context)) return false
  // A client's read, or a second field, would make its changes depend on the whole map.
  const isOfRows = next.kind === 'update' && hasSameRows(first, next)
  return first.kind === 'update' && (first.rows === undefined || isOfRows)
}

/** Runs several calls as one shared operation. */
function combine(
  rounds: Rounds,
  shares: readonly Share<FieldRequest>[],
  attempt: Attempt & { readonly operation: OperationId },
): Combined {
  const { places, unresolved } = rounds
  const requests = shares.map(share => share.request)
  const first = requests[0] as FieldRequest
  const steps = shares.map(({ request, enter }) => ({
    change: request.kind === 'update' ? request.change : undefined,
    enter,
  }))
  const known: Unresolved = { since: places.get(first.key) ?? 0, runs: [] }
  capSize(unresolved.set(attempt.operation, known), unresolvedMax)
  const change: RegisterChange = (...found) => {
    const { data, ...made } = runShared(steps, [known.runs.length, known.since], ...found)
    known.runs.push(made)
    return { data, result: made.record, isCombined: true }
  }
  const rows = first.rows && {
    ...first.rows,
    fields: [...new Set(requests.flatMap(each => each.rows?.fields ?? []))],
  }
  return {
    ...run(rounds, { ...first, kind: 'update', change, rows, since: known.since }, attempt),
    bytesIn: () => known.runs.at(-1)?.bytes ?? 0,
    split(reply, isComplete) {
      if (isComplete) unresolved.delete(attempt.operation)
      const record = recordIn(reply, known.runs)
      if (record === undefined)
        return shares.map(({ id, request }) => (request.kind === 'read' ? undefined : unknown(id, recordDropped)))
      // If a retry on another store has settled the operation, it has no run of this one.
      const applied = known.runs[record[0]]?.replies
      return shares.map((_, index) => applied?.[index] && ok(applied[index]))
    },
  }
}

/** Runs one operation of a retry. Without `id`, it is a new operation. */
type RetryStep = (request: FieldRequest, id: OperationId | undefined) => Promise<Reply>

/** Retries one call of a shared operation. That takes several operations, and stopping it ends the current one. */
function resume(rounds: Rounds, request: FieldRequest, attempt: Attempt, call: SharedCall): Started {
  const operation = attempt.operation as OperationId
  let current: Started | undefined
  let stopped: Reply | undefined
  const step: RetryStep = async (next, id) => {
    if (stopped !== undefined) return stopped
    current = run(rounds, next, { ...attempt, operation: id, isRetry: id !== undefined })
    return current.outcome
  }
  const retried = retryCall(rounds, request, call, step)
  return {
    operation,
    outcome: retried.then(reply => (reply.kind === 'ok' ? reply : unknown(operation, reply.reason))),
    stop(reason) {
      stopped = unknown(operation, reason)
      current?.stop(reason)
      return stopped
    },
  }
}

/**
 * Settles the shared operation first, so the call either has its result from there, or can only be applied under its
 * own id.
 */
async function retryCall(rounds: Rounds, request: FieldRequest, call: SharedCall, step: RetryStep): Promise<Reply> {
  const { shared, index, alone } = call
  const agreed = rounds.unresolved.get(shared)?.agreed
  const settled = agreed === undefined ? await settle(rounds, request, shared, step) : ok(agreed)
  if (settled.kind !== 'ok') return settled
  const [number, since, ...results] = settled.value
  const result = index < results.length && results[index]
  if (result === false) return step({ ...request, since }, alone)
  if (result !== true) return ok({ kind: 'updated', result, version: 0 })
  const remembered = rounds.unresolved.get(shared)?.runs[number]?.replies[index]
  return remembered === undefined ? failed(resultDropped) : ok(remembered)
}

/**
 * Resolves to the stored result of a shared operation, or fails with the reason why it is not known. It retries the
 * operation without any calls, so the original can no longer take effect afterwards.
 */
async function settle(
  { context, places, unresolved }: Rounds,
  request: FieldRequest,
  shared: OperationId,
  step: RetryStep,
): Promise<Outcome<SharedRecord>> {
  const known = unresolved.get(shared) ?? { since: 0, runs: [] }
  const keeping = (result: unknown): FieldRequest => ({
    ...request,
    kind: 'update',
    change: data => ({ data, result }),
  })
  // This finds the register's position. A read would load a whole map.
  const located = await step(keeping(null), undefined)
  if (located.kind !== 'ok') return failed(located.reason)
  // Members do not record the empty change of a client that may not write. Only a result that outlasts its own
  // attempt is certainly stored.
  const mark = -1 - context.random()
  for (const own of [mark, mark - 1]) {
    const reply = await step({ ...keeping([own, places.get(request.key) ?? 0]), since: known.since }, shared)
    if (reply.kind !== 'ok') return failed(reply.reason)
    const agreed = recordIn(reply.value, known.runs)
    if (agreed === undefined) return failed(recordDropped)
    if (agreed[0] === own) continue
    capSize(unresolved.set(shared, { ...known, agreed }), unresolvedMax)
    return ok(agreed)
  }
  return failed('This store may not change the field. Retry on a store that may.')
}

/** Returns undefined if the register has kept only the digest of a result that none of `runs` has. */
function recordIn(reply: NodeReply, runs: readonly SharedRun[]): SharedRecord | undefined {
  const { result } = reply as Extract<NodeReply, { readonly kind: 'updated' }>
  const record = isDigest(result)
    ? withDigest(
        result,
        runs.map(each => each.record),
      )
    : result
  return Array.isArray(record) && record.length >= 2 ? (record as unknown as SharedRecord) : undefined
}

function hasSameRows({ rows: a }: FieldRequest, { rows: b }: FieldRequest): boolean {
  if (a === undefined || b === undefined) return a === b
  return a.fields.length === b.fields.length && a.fields.every(({ name }, at) => name === b.fields[at]?.name)
}

/** Returns the signal of a call that began at `startMs`, and the rest of its deadline. */
export function remainingOptions(
  { clock }: StoreContext,
  { deadline, signal }: AskOptions,
  startMs: number,
): AskOptions {
  const leftMs = deadline && Math.max(0, duration(deadline) - (clock.monotonicMs() - startMs))
  return { ...(signal && { signal }), ...(leftMs !== undefined && { deadline: leftMs }) }
}
