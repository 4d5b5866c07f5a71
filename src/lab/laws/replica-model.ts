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
import { replicaNames } from './history'
import type { AnySubject, Subject, Write } from './subject'
import { cut } from './timeline'
import { type AnyDelta, type AnyReplica, standardVerbs, type Verbs } from './verbs'
import { textOfBytes, viewText } from './view-text'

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
  const { subject, verbs } = real
  const before = real.replicas[at] as AnyReplica
  const saw = model.knows[at] as ReadonlySet<number>
  const seen = [...saw].map(number => (model.idle.has(number) ? 0 : (model.writes[number] as Write<unknown>).stamp))
  const number = model.writes.length
  const stamp = hlcTick(stampOf(Math.max(0, ...seen)), 0)
  const [after, delta] = verbs.change(subject.type, before, mutators => subject.apply(mutators as never, op))
  model.writes.push({ number, by: before.id, op, stamp, saw: new Set(saw) })
  if (!isCausal(model, saw)) model.loose.add(number)
  if (after === before && delta.seen.ids.length === 0) model.idle.add(number)
  else send(model, real, delta, new Set([number]))
  put(model, real, at, after, new Set([...saw, number]), subject.show?.(op) ?? JSON.stringify(op))
}

export function send(model: ReplicaModel, real: ReplicaReal, value: AnyDelta, knows: ReadonlySet<number>): void {
  real.sent.push(value)
  model.sent.push(knows)
}

export function deliver(model: ReplicaModel, real: ReplicaReal, message: number, to: number, what: string): void {
  const merged = real.verbs.merge(real.subject.type, real.replicas[to] as AnyReplica, real.sent[message] as AnyDelta)
  const knows = new Set([...(model.knows[to] as ReadonlySet<number>), ...(model.sent[message] as ReadonlySet<number>)])
  put(model, real, to, merged, knows, what)
}

export function save(model: ReplicaModel, real: ReplicaReal, at: number): void {
  real.saved[at] = real.verbs.encode(real.subject.type, real.replicas[at] as AnyReplica)
  model.saved[at] = model.knows[at] as ReadonlySet<number>
}

/** Restarts a replica from its saved bytes, under a new id. */
export function start(model: ReplicaModel, real: ReplicaReal, at: number, what: string): void {
  const { verbs, subject, incarnations } = real
  incarnations[at] = (incarnations[at] as number) + 1
  const name = (real.replicas[at] as AnyReplica).id.replace(/#.*/, '')
  const stored = verbs.decode(subject.type, real.saved[at] as Uint8Array)
  const started = verbs.replica(subject.type, replicaId(name, incarnations[at] as number), stored)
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
  const [first, ...others] = real.replicas.map((_, at) => heldBy(model, real, at))
  for (const other of others)
    demand(real, other.key === first?.key, () => 'The replicas have not received the same edits.')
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
  const held = heldBy(model, real, at)
  real.log.push(`${nameOf(real, at)}: ${what} → ${cut(held.view)}`)
  real.replicas.forEach((_, other) => {
    if (other === at) return
    const { key, view, bytes } = heldBy(model, real, other)
    const who = () => `${nameOf(real, at)} and ${nameOf(real, other)} have seen the same edits, and`
    demand(real, key !== held.key || view === held.view, () => `${who()} show ${held.view} and ${view}.`)
    demand(real, key !== held.key || bytes === held.bytes, () => `${who()} encode to different bytes.`)
  })
  const { oracle } = real.subject
  if (oracle === undefined || !isCausal(model, knows)) return
  const expected = textOf(oracle(model.writes.filter(({ number }) => knows.has(number))))
  demand(real, held.view === expected, () => `${nameOf(real, at)} shows ${held.view}, expected ${expected}.`)
}

interface Held {
  /** Equal for replicas that have seen the same edits. */
  readonly key: string
  readonly view: string
  readonly bytes: string
}

function heldBy({ knows, idle }: ReplicaModel, { replicas, subject, verbs }: ReplicaReal, at: number): Held {
  const value = replicas[at] as AnyReplica
  const numbers = [...(knows[at] as ReadonlySet<number>)].filter(number => !idle.has(number)).sort((a, b) => a - b)
  return {
    key: numbers.join(),
    view: viewText(subject, verbs, value),
    bytes: textOfBytes(verbs.encode(subject.type, value)),
  }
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

function demand({ subject, log }: ReplicaReal, fact: boolean, problem: () => string): void {
  if (!fact) throw new InvariantError('law', `${subject.name}: ${problem()}\n\n${log.join('\n')}`)
}
