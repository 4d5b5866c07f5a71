/**
 * The replicas of a model-based test, and the model that tracks which edits each has seen.
 *
 * The model is independent of the library's version vectors. Replicas must agree with each other and with the oracle.
 */

import { hlcTick, stamp as stampOf } from '../../clocks/hlc'
import { replicaId } from '../../clocks/replica-id'
import { textOf } from '../../codec/plain'
import { InvariantError } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import { compare, groupsOf } from '../check/collections'
import { cutText } from '../check/report-text'
import { replicaNames } from './history'
import {
  type AnySubject,
  applyOps,
  bytesText,
  isEmpty,
  mergeAll,
  opsText,
  replicaFor,
  type Subject,
  type Write,
} from './subject'
import { cellMax } from './timeline'
import { type AnyDelta, type AnyReplica, standardVerbs, type Verbs } from './verbs'
import { shown } from './view-text'

/** The expected state of the replicas in a model-based test, tracked without the library. */
export interface ReplicaModel {
  /** All edits so far. */
  readonly writes: Write<unknown>[]
  /** The numbers of the no-op edits, which need no delivery. */
  readonly idle: Set<number>
  /** The numbers of the edits whose author had seen an edit without the edits that it depends on. */
  readonly loose: Set<number>
  /** For each replica, the numbers of the edits that it has seen. */
  readonly knows: ReadonlySet<number>[]
  /** For each replica, the numbers of the edits that it has saved. */
  readonly saved: ReadonlySet<number>[]
  /** For each message, the numbers of the edits that it carries. */
  readonly sent: ReadonlySet<number>[]
  /** For each replica, its partition group. Only replicas in the same group can sync. */
  groups: readonly number[]
}

/** The actual replicas in a model-based test. */
export interface ReplicaReal {
  readonly subject: AnySubject
  readonly verbs: Verbs
  readonly replicas: AnyReplica[]
  /** The saved bytes of each replica. */
  readonly saved: Uint8Array[]
  /** Every message sent so far. Any of them may arrive late or more than once. */
  readonly sent: AnyDelta[]
  readonly incarnations: number[]
  /** One line of text per command that ran. */
  readonly log: string[]
}

/** A model and its replicas, in the form that `fc.modelRun` expects. */
export interface ReplicaSetup {
  readonly model: ReplicaModel
  readonly real: ReplicaReal
}

/**
 * Creates empty, connected replicas and their model, for {@link replicaCommands}.
 *
 * @example
 * ```ts
 * import fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { replicaSetup } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * replicaSetup(counter).real.replicas.map(replica => replica.id) // => ['west', 'central', 'east']
 * ```
 */
export function replicaSetup<T extends AnyCrdt, Op>(
  of: Subject<T, Op>,
  names: readonly string[] = replicaNames,
): ReplicaSetup {
  const subject = of as unknown as AnySubject
  const verbs: Verbs = { ...standardVerbs, ...subject.verbs }
  const replicas = names.map(name => verbs.replica(subject.type, name))
  const nothing = (): ReadonlySet<number> => new Set()
  return {
    model: {
      writes: [],
      idle: new Set(),
      loose: new Set(),
      knows: names.map(nothing),
      saved: names.map(nothing),
      sent: [],
      groups: names.map(() => 0),
    },
    real: {
      subject,
      verbs,
      replicas,
      saved: replicas.map(replica => verbs.encode(subject.type, replica)),
      sent: [],
      incarnations: names.map(() => 0),
      log: [],
    },
  }
}

/** Applies one edit and sends its delta. */
export function edit(model: ReplicaModel, real: ReplicaReal, at: number, op: unknown): void {
  const before = real.replicas[at] as AnyReplica
  const saw = model.knows[at] as ReadonlySet<number>
  const seen = [...saw].map(number => (model.idle.has(number) ? 0 : (model.writes[number] as Write<unknown>).stamp))
  const number = model.writes.length
  const stamp = hlcTick(stampOf(Math.max(0, ...seen)), 0)
  const [after, delta] = applyOps(real, before, [op])
  model.writes.push({ number, by: before.id, op, stamp, saw: new Set(saw) })
  if (!isCausal(model, saw)) model.loose.add(number)
  if (after === before && isEmpty(delta)) model.idle.add(number)
  else send(model, real, delta, new Set([number]))
  put(model, real, at, after, new Set([...saw, number]), opsText(real.subject, [op]))
}

export function send(model: ReplicaModel, real: ReplicaReal, value: AnyDelta, knows: ReadonlySet<number>): void {
  real.sent.push(value)
  model.sent.push(knows)
}

export function deliver(model: ReplicaModel, real: ReplicaReal, message: number, to: number, what: string): void {
  const merged = mergeAll(real, real.replicas[to] as AnyReplica, real.sent[message] as AnyDelta)
  const knows = new Set([...(model.knows[to] as ReadonlySet<number>), ...(model.sent[message] as ReadonlySet<number>)])
  put(model, real, to, merged, knows, what)
}

export function save(model: ReplicaModel, real: ReplicaReal, at: number): void {
  real.saved[at] = real.verbs.encode(real.subject.type, real.replicas[at] as AnyReplica)
  model.saved[at] = model.knows[at] as ReadonlySet<number>
}

/** Restarts a replica from its saved bytes, under a new id. */
export function start(model: ReplicaModel, real: ReplicaReal, at: number, what: string): void {
  const id = replicaId(nameOf(real, at).replace(/#.*/, ''), ++real.incarnations[at]!)
  const started = replicaFor(real, id, real.verbs.decode(real.subject.type, real.saved[at] as Uint8Array))
  put(model, real, at, started, model.saved[at] as ReadonlySet<number>, what)
}

/**
 * Heals all partitions, syncs all replicas, and checks that they converge and match the oracle.
 *
 * @throws InvariantError `law` if they do not.
 *
 * @example
 * ```ts
 * import fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { healReplicas, replicaSetup } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * healReplicas(replicaSetup(counter))
 * ```
 */
export function healReplicas({ model, real }: ReplicaSetup): void {
  model.groups = model.groups.map(() => 0)
  const last = real.replicas.length - 1
  for (let round = 0; round < 2; round++) {
    for (let from = 0; from <= last; from++) {
      const to = from === last ? 0 : from + 1
      send(model, real, real.replicas[from] as AnyReplica, model.knows[from] as ReadonlySet<number>)
      deliver(model, real, real.sent.length - 1, to, `receives all of ${nameOf(real, from)}`)
    }
  }
  if (groupsOf(model.knows, knows => editsKey(model, knows)).length > 1)
    report(real, 'The replicas have not received the same edits.')
}

/** Updates a replica, and compares it with the other replicas and the oracle. */
function put(
  model: ReplicaModel,
  real: ReplicaReal,
  at: number,
  value: AnyReplica,
  knows: ReadonlySet<number>,
  what: string,
): void {
  real.replicas[at] = value
  model.knows[at] = knows
  const [view, bytes] = [shown(real, value), bytesText(real, value)]
  real.log.push(`${value.id}: ${what} → ${cutText(view, cellMax)}`)
  real.replicas.forEach((other, i) => {
    if (i === at) return
    const [otherView, otherBytes] = [shown(real, other), bytesText(real, other)]
    if (editsKey(model, model.knows[i]!) !== editsKey(model, knows)) return
    const both = `${value.id} and ${other.id} have seen the same edits, and`
    if (otherView !== view) report(real, `${both} show ${view} and ${otherView}.`)
    if (otherBytes !== bytes) report(real, `${both} encode to different bytes.`)
  })
  const { oracle } = real.subject
  if (oracle === undefined || !isCausal(model, knows)) return
  const expected = textOf(oracle(model.writes.filter(({ number }) => knows.has(number))))
  if (view !== expected) report(real, `${value.id} shows ${view}, expected ${expected}.`)
}

/** Equal for replicas that have seen the same edits, apart from no-ops. */
function editsKey({ idle }: ReplicaModel, knows: ReadonlySet<number>): string {
  return [...knows]
    .filter(number => !idle.has(number))
    .sort(compare)
    .join()
}

/** True if all these edits and their causes were delivered in causal order. Only then does the oracle apply. */
function isCausal({ writes, idle, loose }: ReplicaModel, knows: ReadonlySet<number>): boolean {
  return [...knows].every(number => {
    const { saw } = writes[number] as Write<unknown>
    return !loose.has(number) && [...saw].every(cause => knows.has(cause) || idle.has(cause))
  })
}

function nameOf({ replicas }: ReplicaReal, at: number): string {
  return (replicas[at] as AnyReplica).id
}

function report({ subject, log }: ReplicaReal, problem: string): never {
  throw new InvariantError('law', `${subject.name}: ${problem}\n\n${log.join('\n')}`)
}
