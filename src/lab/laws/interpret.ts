/**
 * Runs a history and keeps every version and change. Visibility is tracked by change numbers, independently of the
 * library's causal contexts.
 */

import { contextLeq, contextOf, versionOf } from '../../clocks/causal-context'
import { hlcTick, stamp as stampOf } from '../../clocks/hlc'
import { replicaId } from '../../clocks/replica-id'
import { emptyReplicaMap, mapReplicas } from '../../clocks/replica-map'
import { counterOf, joinVersions, type VersionVector } from '../../clocks/version-vector'
import type { AnyCrdt } from '../../types/contract'
import { compare, defined, unique } from '../check/collections'
import { cutText } from '../check/report-text'
import { type History, replicaNames, type Step } from './history'
import {
  type AnyDelta,
  type AnyReplica,
  type AnySubject,
  applyOps,
  bytesText,
  decodedCopy,
  diffOf,
  freezingVerbs,
  groupOf,
  isEmpty,
  mergeAll,
  opsText,
  replicaFor,
  type Subject,
  shown,
  standardVerbs,
  type Tested,
  type Verbs,
  type Write,
} from './subject'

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

/** The mutable state while a history runs. */
interface Run extends World {
  readonly changes: Change[]
  readonly versions: Version[]
  readonly newest: Version[]
  readonly happenings: Happening[]
  readonly incarnations: number[]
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
 * import * as fc from 'fast-check'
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
  const verbs: Verbs = { ...standardVerbs, ...subject.verbs }
  const world = { subject, history, names, verbs, changes: [], versions: [], newest: [], happenings: [] }
  const run: Run = {
    ...world,
    // Only the history's values are frozen. Freezing those of the laws too would double the run time.
    verbs: freeze ? freezingVerbs(verbs) : verbs,
    incarnations: names.map(() => 0),
    step: 0,
    horizon: emptyReplicaMap(),
  }
  names.forEach((name, column) => addVersion(run, column, replicaFor(run, name), []))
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
  else if (step.kind === 'meet') for (const [from, to] of meeting) takeSync(run, 'merge', from, to)
  else takeSync(run, step.kind, step.from, step.to)
}

/** These merges make three replicas converge. */
const meeting: readonly (readonly [from: number, to: number])[] = [
  [0, 1],
  [1, 2],
  [2, 0],
  [2, 1],
]

function takeEdit(run: Run, at: number, ops: readonly unknown[], now: number | undefined): void {
  const before = run.newest[at] as Version
  const saw = writesOf(changesOf(run, before.knows)).map(write => write.number)
  const stamp = nextStamp(run, before, now)
  const first = writesOf(run.changes).length
  const writes = ops.map((op, i): Write<unknown> => {
    const write = { number: first + i, by: before.value.id, op, stamp, saw: new Set(saw) }
    saw.push(write.number)
    return write
  })
  const result = applyOps(run, before.value, ops, defined({ now }))
  addChange(run, before, result, writes, stamp, opsText(run.subject, ops) + (now === undefined ? '' : ` at ${now} ms`))
}

function takeCompact(run: Run, at: number): void {
  const before = run.newest[at] as Version
  const stable = stableFor(run, before)
  const result = run.verbs.compact(run.subject.type, before.value, stable)
  if (result[0] !== before.value) run.horizon = joinVersions(run.horizon, stable)
  addChange(run, before, result, [], nextStamp(run, before), 'compacts')
}

function takeSend(run: Run, to: number, references: readonly number[], grouped: boolean): void {
  if (run.changes.length === 0) return
  const { value, knows } = run.newest[to] as Version
  const wanted = references.map(reference => reference % run.changes.length)
  const sent = changesOf(run, run.history.delivery === 'any' ? wanted : withCauses(run, wanted, knows)).filter(hasDelta)
  if (sent.length === 0) return
  const deltas = sent.map(change => change.delta as AnyDelta)
  const received = mergeAll(run, value, ...(grouped ? [groupOf(run, deltas)] : deltas))
  const numbers = sent.map(change => change.number + 1).join(grouped ? '+' : ', ')
  addVersion(run, to, received, [...knows, ...sent.map(change => change.number)], `receives change ${numbers}`)
}

/** Adds the causes that the receiver lacks, and sorts by creation. */
function withCauses(run: Run, wanted: readonly number[], known: ReadonlySet<number>): readonly number[] {
  const causes = changesOf(run, wanted).flatMap(change => [...change.before.knows])
  return unique([...wanted, ...causes.filter(number => !known.has(number))]).sort(compare)
}

/** The name of a method in reports, and the value that it sends. */
export type SyncMethod = readonly [
  name: string,
  payload: (tested: Tested, source: AnyReplica, target: AnyReplica) => AnyDelta,
]

export const syncs: Readonly<Record<'merge' | 'load' | 'diff' | 'ask', SyncMethod>> = {
  merge: ['all', (_, source) => source],
  load: ['the bytes', decodedCopy],
  diff: ['the diff', diffOf],
  ask: ['the log', ({ subject, verbs }, source, target) => verbs.changesSince(subject.type, source, target.seen).delta],
}

function takeSync(run: Run, kind: keyof typeof syncs, from: number, to: number): void {
  const source = run.newest[from] as Version
  const { value, knows } = run.newest[to] as Version
  const [name, payload] = syncs[kind]
  const merged = mergeAll(run, value, payload(run, source.value, value))
  addVersion(run, to, merged, [...knows, ...source.knows], `receives ${name} of ${run.names[from]}`)
}

function takeRestart(run: Run, at: number): void {
  const { value, knows } = run.newest[at] as Version
  addVersion(run, at, replicaFor(run, nextId(run, at), decodedCopy(run, value)), knows, 'restarts')
}

function takeBranch(run: Run, at: number, reference: number): void {
  const wanted = run.versions[reference % run.versions.length] as Version
  // Compaction assumes that no concurrent change can still arrive, so older versions must not write again.
  const isBeforeCompaction = !contextLeq(contextOf(run.horizon), wanted.value.seen)
  const from = isBeforeCompaction ? (run.newest[at] as Version) : wanted
  const value = run.verbs.branch(run.subject.type, from.value, nextId(run, at))
  addVersion(run, at, value, from.knows, `branches ${run.names[from.column]} of step ${from.step}`)
}

function nextId(run: Run, at: number): string {
  return replicaId(run.names[at] as string, ++run.incarnations[at]!)
}

function nextStamp(run: Run, before: Version, now = 0): number {
  return hlcTick(stampOf(stampSeen(run, before.knows)), now)
}

function addChange(
  run: Run,
  before: Version,
  [value, delta]: readonly [AnyReplica, AnyDelta],
  writes: Change['writes'],
  stamp: number,
  what: string,
): void {
  const number = run.changes.length
  const after = addVersion(run, before.column, value, [...before.knows, number], what, before.isCausal)
  const isNoOp = value === before.value && isEmpty(delta)
  run.changes.push({ number, writes, before, after, delta: isNoOp ? undefined : delta, stamp })
}

/** Records the newest version of a replica. `what` is its row in the timeline. */
function addVersion(
  run: Run,
  column: number,
  value: AnyReplica,
  numbers: Iterable<number>,
  what?: string,
  isCausal = hasAllCauses(run, new Set(numbers)),
): Version {
  const { step } = run
  const knows = new Set(numbers)
  const version = { step, column, value, knows, isCausal, bytes: bytesText(run, value), view: shown(run, value) }
  run.versions.push(version)
  run.newest[column] = version
  if (what !== undefined) run.happenings.push({ step, what, version })
  return version
}

function hasAllCauses(run: Run, knows: ReadonlySet<number>): boolean {
  const isPresent = (cause: Change) => knows.has(cause.number) || !hasDelta(cause)
  return changesOf(run, knows).every(({ before }) => before.isCausal && changesOf(run, before.knows).every(isPresent))
}

const changesOf = ({ changes }: World, numbers: Iterable<number>): Change[] =>
  [...numbers].map(number => changes[number] as Change)

/** False for a no-op. */
export const hasDelta = ({ delta }: Change): boolean => delta !== undefined
export const writesOf = (changes: readonly Change[]): Write<unknown>[] => changes.flatMap(change => change.writes)
export const opsOf = (changes: readonly Change[]): unknown[] => writesOf(changes).map(write => write.op)

/** Returns the largest timestamp of some changes, ignoring no-ops. */
export function stampSeen(world: World, knows: ReadonlySet<number>): number {
  const changes = changesOf(world, knows).filter(hasDelta)
  return Math.max(0, ...changes.map(change => change.stamp))
}

/**
 * Returns the causally stable changes: seen by all replicas, and not concurrent with any that `version` may still
 * receive. It uses global knowledge, so it is the most that a real replica could ever compact.
 */
export function stableFor({ newest, changes }: World, version: Version): VersionVector {
  const arriving = changes.filter(change => hasDelta(change) && !version.knows.has(change.number))
  return [...newest, ...arriving.map(change => change.before)].map(({ value }) => versionOf(value.seen)).reduce(meet)
}

function meet(a: VersionVector, b: VersionVector): VersionVector {
  return mapReplicas(a, (counter, id) => Math.min(counter, counterOf(b, id)) || undefined)
}

/** The longest text of one step in a report. */
export const cellMax = 56

/**
 * Formats an interpreted history as a table, with one column per replica and one row per step.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { interpret, timeline } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * const world = interpret(counter, {
 *   steps: [{ kind: 'edit', at: 0, ops: [5] }, { kind: 'meet' }],
 *   delivery: 'any',
 *   seed: 0,
 * })
 * timeline(world).includes('receives all of west → 5') // => true
 * ```
 */
export function timeline({ names, happenings, failure }: World): string {
  const rows = happenings.map(({ step, what, version }) => {
    const cell = cutText(`${what} → ${version.view}`, cellMax)
    return [step, names.map((_, column) => (column === version.column ? cell : '·'))] as const
  })
  const widths = names.map((name, column) => Math.max(name.length, ...rows.map(([, cells]) => cells[column]!.length)))
  if (failure) rows.push([failure.step, [`throws ${String(failure.error)}`]])
  const line = ([step, cells]: readonly [number | '', readonly string[]]) =>
    [String(step).padStart(3), ...cells.map((cell, column) => cell.padEnd(widths[column] as number))]
      .join('  ')
      .trimEnd()
  return [line(['', names]), ...rows.map(line)].join('\n')
}
