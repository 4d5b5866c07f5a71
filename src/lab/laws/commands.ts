/**
 * Commands for fast-check's model-based testing of replicas. The simulator covers protocols and time.
 *
 * The *oracle* is a simple reference implementation that computes the expected value.
 */

import type { Arbitrary, Command } from 'fast-check'
import * as fc from 'fast-check'
import { hlcTick, stamp as stampOf } from '../../clocks/hlc'
import { replicaId } from '../../clocks/replica-id'
import { textOf } from '../../codec/plain'
import { InvariantError } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import { compare, groupsOf } from '../check/collections'
import { cutText } from '../check/report-text'
import { withFastCheck } from './fast-check-version'
import { findFailure } from './find-failure'
import { replicaNames } from './history'
import { cellMax, type SyncMethod, syncs } from './interpret'
import {
  type AnyDelta,
  type AnyReplica,
  type AnySubject,
  applyOp,
  bytesText,
  isEmpty,
  mergeAll,
  opsText,
  replicaFor,
  type Subject,
  shown,
  standardVerbs,
  type Verbs,
  type Write,
} from './subject'

// The replicas of a model-based test, and the model that tracks which edits each has seen.
//
// The model is independent of the library's version vectors. Replicas must agree with each other and with the oracle.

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
 * import * as fc from 'fast-check'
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
function edit(model: ReplicaModel, real: ReplicaReal, at: number, op: unknown): void {
  const before = real.replicas[at] as AnyReplica
  const saw = model.knows[at] as ReadonlySet<number>
  const seen = [...saw].map(number => (model.idle.has(number) ? 0 : (model.writes[number] as Write<unknown>).stamp))
  const number = model.writes.length
  const stamp = hlcTick(stampOf(Math.max(0, ...seen)), 0)
  const [after, delta] = applyOp(real, before, op)
  model.writes.push({ number, by: before.id, op, stamp, saw: new Set(saw) })
  if (!isCausal(model, saw)) model.loose.add(number)
  if (after === before && isEmpty(delta)) model.idle.add(number)
  else send(model, real, delta, new Set([number]))
  put(model, real, at, after, new Set([...saw, number]), opsText(real.subject, [op]))
}

function send(model: ReplicaModel, real: ReplicaReal, value: AnyDelta, knows: ReadonlySet<number>): void {
  real.sent.push(value)
  model.sent.push(knows)
}

function deliver(model: ReplicaModel, real: ReplicaReal, message: number, to: number, what: string): void {
  const merged = mergeAll(real, real.replicas[to] as AnyReplica, real.sent[message] as AnyDelta)
  const knows = new Set([...(model.knows[to] as ReadonlySet<number>), ...(model.sent[message] as ReadonlySet<number>)])
  put(model, real, to, merged, knows, what)
}

function save(model: ReplicaModel, real: ReplicaReal, at: number): void {
  real.saved[at] = real.verbs.encode(real.subject.type, real.replicas[at] as AnyReplica)
  model.saved[at] = model.knows[at] as ReadonlySet<number>
}

/** Restarts a replica from its saved bytes, under a new id. */
function start(model: ReplicaModel, real: ReplicaReal, at: number, what: string): void {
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
 * import * as fc from 'fast-check'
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
  const view = shown(real, value)
  const bytes = bytesText(real, value)
  real.log.push(`${value.id}: ${what} → ${cutText(view, cellMax)}`)
  real.replicas.forEach((other, i) => {
    if (i === at) return
    const otherView = shown(real, other)
    const otherBytes = bytesText(real, other)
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

/** A fast-check command that acts on the replicas and their model. */
export type ReplicaCommand = Command<ReplicaModel, ReplicaReal>

/** Options of {@link assertReplicas}. */
export interface ReplicaOptions {
  /** The number of runs. Default: 100. */
  readonly runs?: number
  /** The maximum number of commands in a run. Default: 30. */
  readonly commandsMax?: number
  /** The names of the replicas. Default: west, central and east. */
  readonly names?: readonly string[]
  /** The integer seed of the generator. Default: 1. */
  readonly seed?: number
  /** The `path` from an error message, to replay only that run. */
  readonly path?: string
}

/**
 * Returns commands for `fc.commands`: edits, partitions, syncs, late and duplicate messages, saves, crashes and
 * restarts.
 *
 * Each command checks that replicas with the same edits have equal bytes and views and, after causal delivery, match
 * the oracle.
 *
 * @param names The same replica names as in {@link replicaSetup}. Default: west, central and east.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { healReplicas, replicaCommands, replicaSetup } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * const property = fc.property(fc.commands(replicaCommands(counter)), commands => {
 *   const setup = replicaSetup(counter)
 *   fc.modelRun(() => setup, commands)
 *   healReplicas(setup)
 * })
 * await fc.assert(property, { numRuns: 20, seed: 1 })
 * ```
 *
 * @see docs/laws.md
 */
export function replicaCommands<T extends AnyCrdt, Op>(
  subject: Subject<T, Op>,
  names: readonly string[] = replicaNames,
): Arbitrary<ReplicaCommand>[] {
  return withFastCheck(() => commandsOf(subject, names))
}

function commandsOf<T extends AnyCrdt, Op>(
  subject: Subject<T, Op>,
  names: readonly string[],
): Arbitrary<ReplicaCommand>[] {
  const at = fc.nat(names.length - 1)
  const name = (of: number) => names[of] as string
  const edits = fc
    .tuple(at, subject.edits)
    .map(([of, op]) =>
      command(`${name(of)} edits ${opsText(subject, [op])}`, (model, real) => edit(model, real, of, op)),
    )
  const exchanges = fc
    .tuple(at, at, fc.constantFrom(...methods))
    .map(([from, to, method]) => exchange(from, to, method, `${name(to)} receives ${method[0]} of ${name(from)}`))
  const partitions = fc.array(fc.nat(1), { minLength: names.length, maxLength: names.length }).map(groups =>
    command(`partition into ${groups.join('')}`, (model, real) => {
      model.groups = groups
      real.log.push(`a partition: ${names.map((each, i) => `${each} in ${groups[i]}`).join(', ')}`)
    }),
  )
  const heals = fc.constant(
    command('heal', (model, real) => {
      model.groups = names.map(() => 0)
      real.log.push('the partition heals')
    }),
  )
  const late = fc.tuple(fc.nat(99), at).map(([number, to]) => arrival(number, to, `message ${number} at ${name(to)}`))
  const saves = at.map(of => command(`${name(of)} saves`, (model, real) => save(model, real, of)))
  const crashes = at.map(of =>
    command(`${name(of)} crashes`, (model, real) => start(model, real, of, 'starts from its disk')),
  )
  const restarts = at.map(of =>
    command(`${name(of)} restarts`, (model, real) => {
      save(model, real, of)
      start(model, real, of, 'restarts')
    }),
  )
  // Repeating an entry raises its weight.
  return [edits, edits, edits, exchanges, exchanges, exchanges, partitions, heals, late, late, saves, crashes, restarts]
}

/**
 * Runs random edits, partitions and crashes on replicas, then heals the network and checks that they converge and match
 * the oracle.
 *
 * @throws InvariantError `law` with the shortest failing run found and its replay options.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { assertReplicas } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * assertReplicas(counter, { runs: 20 })
 * assertReplicas({ ...counter, oracle: () => 7 }, { runs: 20 }) // => throws InvariantError
 * ```
 *
 * @see docs/laws.md
 */
export function assertReplicas<T extends AnyCrdt, Op>(subject: Subject<T, Op>, options: ReplicaOptions = {}): void {
  withFastCheck(() => runReplicas(subject, options))
}

function runReplicas<T extends AnyCrdt, Op>(subject: Subject<T, Op>, options: ReplicaOptions): void {
  const { runs = 100, commandsMax = 30, names = replicaNames, seed = 1, path } = options
  const commands = fc.commands(commandsOf(subject, names), {
    maxCommands: commandsMax,
    size: 'max',
    disableReplayLog: true,
  })
  let error: unknown
  const failure = findFailure(commands, { seed, path, runs: path === undefined ? runs : 1, shrink: true }, made => {
    try {
      const setup = replicaSetup(subject, names)
      for (const each of made) if (each.check(setup.model)) each.run(setup.model, setup.real)
      healReplicas(setup)
      return false
    } catch (thrown) {
      if (fc.PreconditionFailure.isFailure(thrown)) throw thrown
      error = thrown
      return true
    }
  })
  if (failure === undefined) return
  const found = error instanceof InvariantError ? error.message : `${subject.name}: ${String(error)}`
  const run = String(failure.value)
  // Shrinking depends on which commands ran, so only the unshrunk run can be replayed by its path.
  const [first] = failure.path.split(':')
  throw new InvariantError(
    'law',
    `${found}\n\nThe commands: ${run}\nRepeat them with { seed: ${seed}, path: '${first}' }.`,
    error,
  )
}

const methods: readonly SyncMethod[] = [['the state', (_, source) => source], syncs.load, syncs.diff]

/** Syncs one replica from another in the same partition. The message may be delivered again later. */
function exchange(from: number, to: number, [how, payload]: SyncMethod, text: string): ReplicaCommand {
  return {
    check: ({ groups }) => from !== to && groups[from] === groups[to],
    run(model, real) {
      const source = real.replicas[from] as AnyReplica
      const value = payload(real, source, real.replicas[to] as AnyReplica)
      const sent = model.knows[from] as ReadonlySet<number>
      const known = model.knows[to] as ReadonlySet<number>
      send(model, real, value, how === 'the diff' ? new Set([...sent].filter(number => !known.has(number))) : sent)
      deliver(model, real, real.sent.length - 1, to, `receives ${how} of ${source.id}`)
    },
    toString: () => text,
  }
}

/** Delivers any earlier message to any replica, late or as a duplicate. */
function arrival(number: number, to: number, text: string): ReplicaCommand {
  return {
    check: ({ sent }) => sent.length > 0,
    run(model, real) {
      const message = number % real.sent.length
      deliver(model, real, message, to, `receives message ${message + 1}`)
    },
    toString: () => text,
  }
}

function command(text: string, run: (model: ReplicaModel, real: ReplicaReal) => void): ReplicaCommand {
  return { check: () => true, run, toString: () => text }
}
