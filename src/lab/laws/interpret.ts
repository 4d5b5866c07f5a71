/**
 * Runs a history and keeps every version and change. Visibility is tracked by change numbers, independently of the
 * library's causal contexts.
 */
import { type CausalContext, contextLeq, contextOf, versionOf } from '../../clocks/causal-context'
import { hlcTick, stamp as stampOf } from '../../clocks/hlc'
import { replicaId } from '../../clocks/replica-id'
import { emptyReplicaMap, mapReplicas } from '../../clocks/replica-map'
import { counterOf, joinVersions, type VersionVector } from '../../clocks/version-vector'
import type { AnyCrdt } from '../../types/contract'
import { type History, replicaNames, type Step } from './history'
import type { AnySubject, Subject, Write } from './subject'
import { type AnyDelta, type AnyReplica, freezingVerbs, standardVerbs, type Verbs } from './verbs'
import { textOfBytes, viewText } from './view-text'

/** One change of a history. `delta` is undefined if the change was a no-op. */
export interface Change {
  readonly number: number
  readonly writes: readonly Write<unknown>[]
  readonly before: Version
  readonly after: Version
  readonly delta: AnyDelta | undefined
  readonly stamp: number
}

/** The state of one replica after one step. */
export interface Version {
  /** The step that produced this version, counted from 1, or 0 for the start. */
  readonly step: number
  readonly column: number
  readonly value: AnyReplica
  /** The encoded bytes at the time of creation, as text. */
  readonly bytes: string
  /** The view at the time of creation, as text. */
  readonly view: string
  /** The numbers of the changes that this version has seen. */
  readonly knows: ReadonlySet<number>
  /** True if all of these changes and their causes were delivered in causal order. */
  readonly isCausal: boolean
}

/** One row of a timeline: a step and the version that it produced. */
export interface Happening {
  readonly step: number
  readonly what: string
  readonly version: Version
}

/** The result of running a history: all changes and versions. */
export interface World {
  readonly subject: AnySubject
  readonly history: History<unknown>
  readonly names: readonly string[]
  readonly verbs: Verbs
  readonly changes: readonly Change[]
  readonly versions: readonly Version[]
  /** The newest version of each replica. */
  readonly newest: readonly Version[]
  readonly happenings: readonly Happening[]
  /** The error that ended the history early, if a step threw. */
  readonly failure?: { readonly step: number; readonly error: unknown }
}

/** Options of {@link interpret}. */
export interface InterpretOptions {
  /** The names of the replicas. Default: west, central and east. */
  readonly names?: readonly string[]
  /** Freezes all results, so that mutating an input throws. Default: true. */
  readonly freeze?: boolean
}

interface Run {
  readonly subject: AnySubject
  readonly names: readonly string[]
  readonly verbs: Verbs
  readonly delivery: History<unknown>['delivery']
  readonly changes: Change[]
  readonly versions: Version[]
  readonly newest: Version[]
  readonly happenings: Happening[]
  readonly incarnations: number[]
  writes: number
  step: number
  /** The join of the version vectors up to which any replica has compacted. */
  horizon: VersionVector
}

/**
 * Runs a history on three empty replicas. An error in a step is returned as `failure`.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { interpret } from 'meldkit/laws'
 * import fc from 'fast-check'
 *
 * const world = interpret(
 *   { name: 'counter', type: pnCounter(), edits: fc.nat(), apply: (edit, by) => edit.increment(by) },
 *   { steps: [{ kind: 'edit', at: 0, ops: [5] }, { kind: 'merge', from: 0, to: 1 }], delivery: 'any', seed: 0 },
 * )
 * world.newest.map(version => version.knows.size) // => [1, 1, 0]
 * ```
 */
export function interpret<T extends AnyCrdt, Op>(
  of: Subject<T, Op>,
  history: History<Op>,
  { names = replicaNames, freeze = true }: InterpretOptions = {},
): World {
  const subject = of as unknown as AnySubject
  const own: Verbs = { ...standardVerbs, ...subject.verbs }
  // Only the history's values are frozen. Freezing those of the laws too would double the run time.
  const verbs = freeze ? freezingVerbs(own) : own
  const empty = (name: string) => verbs.replica(subject.type, name)
  const start = names.map((name, column) =>
    makeVersion(subject, own, { step: 0, column, value: empty(name), knows: new Set(), isCausal: true }),
  )
  const { delivery } = history
  const versions = [...start]
  const run: Run = {
    subject,
    names,
    verbs,
    delivery,
    changes: [],
    versions,
    newest: start,
    happenings: [],
    incarnations: names.map(() => 0),
    writes: 0,
    step: 0,
    horizon: emptyReplicaMap(),
  }
  const { changes, newest, happenings } = run
  const world: World = { subject, history, names, verbs: own, changes, versions, newest, happenings }
  for (const step of history.steps) {
    run.step++
    try {
      take(run, step)
    } catch (error) {
      return { ...world, failure: { step: run.step, error } }
    }
  }
  return world
}

function take(run: Run, step: Step<unknown>): void {
  if (step.kind === 'edit') takeEdit(run, step.at, step.ops, step.now)
  else if (step.kind === 'send') takeSend(run, step.to, step.deltas, step.grouped)
  else if (step.kind === 'compact') takeCompact(run, step.at)
  else if (step.kind === 'restart') takeRestart(run, step.at)
  else if (step.kind === 'branch') takeBranch(run, step.at, step.version)
  else if (step.kind === 'meet') for (const [from, to] of meeting) takeAll(run, 'merge', from, to)
  else takeAll(run, step.kind, step.from, step.to)
}

/** These merges make three replicas converge. */
const meeting: readonly (readonly [from: number, to: number])[] = [
  [0, 1],
  [1, 2],
  [2, 0],
  [2, 1],
]

function takeEdit(run: Run, at: number, ops: readonly unknown[], now: number | undefined): void {
  const { subject, verbs } = run
  const before = run.newest[at] as Version
  const seen = [...before.knows].map(number => run.changes[number] as Change)
  const saw = new Set(seen.flatMap(change => change.writes.map(write => write.number)))
  const stamp = hlcTick(stampOf(stampSeen(seen)), now ?? 0)
  const writes = ops.map((op): Write<unknown> => {
    const write = { number: run.writes++, by: before.value.id, op, stamp, saw: new Set(saw) }
    saw.add(write.number)
    return write
  })
  const [value, delta] = verbs.change(
    subject.type,
    before.value,
    edit => ops.forEach(op => subject.apply(edit as never, op)),
    now === undefined ? {} : { now },
  )
  const shown = ops.map(op => subject.show?.(op) ?? JSON.stringify(op)).join(', ')
  record(run, { before, writes, value, delta, stamp }, `${shown}${now === undefined ? '' : ` at ${now} ms`}`)
}

function takeCompact(run: Run, at: number): void {
  const before = run.newest[at] as Version
  const stable = stableFor(before, run.newest, run.changes)
  const [value, delta] = run.verbs.compact(run.subject.type, before.value, stable)
  if (value !== before.value) run.horizon = joinVersions(run.horizon, stable)
  const seen = [...before.knows].map(number => run.changes[number] as Change)
  record(run, { before, writes: [], value, delta, stamp: hlcTick(stampOf(stampSeen(seen)), 0) }, 'compacts')
}

/** Records a change and the resulting version. `delta` is empty for a no-op. */
function record(
  run: Run,
  made: Pick<Change, 'before' | 'writes' | 'stamp'> & { readonly value: AnyReplica; readonly delta: AnyDelta },
  what: string,
): void {
  const { before, writes, value, delta, stamp } = made
  const number = run.changes.length
  const isNews = value !== before.value || delta.seen.ids.length > 0
  const knows = new Set([...before.knows, number])
  const { column, isCausal } = before
  const after = makeVersion(run.subject, run.verbs, { step: run.step, column, value, knows, isCausal })
  run.changes.push({ number, writes, before, after, delta: isNews ? delta : undefined, stamp })
  keep(run, after, what)
}

function takeSend(run: Run, to: number, references: readonly number[], grouped: boolean): void {
  if (run.changes.length === 0) return
  const { value, knows } = run.newest[to] as Version
  const { type } = run.subject
  const wanted = references.map(reference => run.changes[reference % run.changes.length] as Change)
  const sent = (run.delivery === 'any' ? wanted : withCauses(run, wanted, knows)).filter(
    change => change.delta !== undefined,
  )
  if (sent.length === 0) return
  const deltas = sent.map(change => change.delta as AnyDelta)
  const received = grouped
    ? run.verbs.merge(
        type,
        value,
        deltas.reduce((group, delta) => run.verbs.merge(type, group, delta)),
      )
    : deltas.reduce<AnyReplica>((replica, delta) => run.verbs.merge(type, replica, delta), value)
  const numbers = sent.map(change => change.number + 1).join(grouped ? '+' : ', ')
  put(run, to, received, new Set([...knows, ...sent.map(change => change.number)]), `receives change ${numbers}`)
}

/** Adds the causes that the receiver lacks, and sorts by creation. */
function withCauses(run: Run, changes: readonly Change[], known: ReadonlySet<number>): readonly Change[] {
  const numbers = new Set(changes.flatMap(change => [change.number, ...change.before.knows]))
  const lacking = [...numbers].filter(number => !known.has(number) || changes.some(change => change.number === number))
  return lacking.sort((a, b) => a - b).map(number => run.changes[number] as Change)
}

function takeAll(run: Run, kind: 'merge' | 'load' | 'diff' | 'ask', from: number, to: number): void {
  const { verbs } = run
  const { type } = run.subject
  const source = run.newest[from] as Version
  const target = run.newest[to] as Version
  const sent = {
    merge: () => source.value,
    load: () => verbs.decode(type, verbs.encode(type, source.value)),
    diff: () => verbs.diff(type, source.value, target.value),
    ask: () => verbs.changesSince(type, source.value, target.value.seen).delta,
  }[kind]()
  const how = { merge: 'all', load: 'the bytes', diff: 'the diff', ask: 'the log' }[kind]
  put(
    run,
    to,
    verbs.merge(type, target.value, sent),
    new Set([...target.knows, ...source.knows]),
    `receives ${how} of ${run.names[from]}`,
  )
}

function takeBranch(run: Run, at: number, reference: number): void {
  const wanted = run.versions[reference % run.versions.length] as Version
  // Compaction assumes that no concurrent change can still arrive, so older versions must not write again.
  const isGhost = !contextLeq(contextOf(run.horizon), wanted.value.seen)
  const from = isGhost ? (run.newest[at] as Version) : wanted
  const value = run.verbs.branch(run.subject.type, from.value, nextId(run, at))
  put(run, at, value, from.knows, `branches ${run.names[from.column]} of step ${from.step}`)
}

function takeRestart(run: Run, at: number): void {
  const { value, knows } = run.newest[at] as Version
  const { verbs, subject } = run
  const stored = verbs.decode(subject.type, verbs.encode(subject.type, value))
  put(run, at, verbs.replica(subject.type, nextId(run, at), stored), knows, 'restarts')
}

function nextId(run: Run, at: number): string {
  run.incarnations[at] = (run.incarnations[at] as number) + 1
  return replicaId(run.names[at] as string, run.incarnations[at])
}

function put(run: Run, column: number, value: AnyReplica, knows: ReadonlySet<number>, what: string): void {
  const version = { step: run.step, column, value, knows, isCausal: isCausal(run, knows) }
  keep(run, makeVersion(run.subject, run.verbs, version), what)
}

function makeVersion(subject: AnySubject, verbs: Verbs, parts: Omit<Version, 'bytes' | 'view'>): Version {
  const { value } = parts
  return { ...parts, bytes: textOfBytes(verbs.encode(subject.type, value)), view: viewText(subject, verbs, value) }
}

function keep(run: Run, version: Version, what: string): void {
  run.versions.push(version)
  run.newest[version.column] = version
  run.happenings.push({ step: run.step, what, version })
}

function isCausal({ changes }: Run, knows: ReadonlySet<number>): boolean {
  const holds = (number: number) => knows.has(number) || (changes[number] as Change).delta === undefined
  return [...knows].every(number => {
    const { before } = changes[number] as Change
    return before.isCausal && [...before.knows].every(holds)
  })
}

/** Returns the largest timestamp, ignoring no-ops. */
export function stampSeen(changes: readonly Change[]): number {
  return Math.max(0, ...changes.map(change => (change.delta === undefined ? 0 : change.stamp)))
}


interface Known {
  readonly value: { readonly seen: CausalContext }
  readonly knows: ReadonlySet<number>
}

interface Made {
  readonly number: number
  readonly before: Known
  readonly delta: unknown
}

/**
 * Returns the causally stable changes: seen by all replicas, and not concurrent with any that `version` may still
 * receive. It uses global knowledge, so it is the most that a real replica could ever compact.
 */
export function stableFor(version: Known, newest: readonly Known[], changes: readonly Made[]): VersionVector {
  const arriving = changes.filter(change => change.delta !== undefined && !version.knows.has(change.number))
  return [...newest, ...arriving.map(change => change.before)].map(({ value }) => versionOf(value.seen)).reduce(meet)
}

function meet(a: VersionVector, b: VersionVector): VersionVector {
  return mapReplicas(a, (counter, id) => Math.min(counter, counterOf(b, id)) || undefined)
}
