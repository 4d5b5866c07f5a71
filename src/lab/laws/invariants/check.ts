/**
 * Tests a rule of an application against the guarantees of its schema. See docs/internals/laws.md for the design.
 *
 * A *world* is the state of all replicas after some steps. A *model* is one choice of guarantees for the fields.
 */

import { InvariantError } from '../../../core/base/error'
import { escapeControls } from '../../../core/base/log-text'
import type { Schema } from '../../../schema/schema'
import { containsType } from '../../../store/plan'
import { breachOf, errorText, mistake } from './copies'
import { type Samples, samplesOf } from './inputs'
import {
  atLeast,
  type Field,
  type InvariantOptions,
  isBelow,
  keyOf,
  type Level,
  type Model,
  modelOf,
  type Rule,
  reject,
  ruleOf,
  withLevel,
} from './model'
import { type Finding, search } from './random-search'
import { operationCount, replay, shortest, shrink, stepsOf } from './shrink'
import { adviceText, breachText, historyText, listText } from './story'
import { applyStep, entriesOf, siteOf, type World, worldOf } from './world'

// Finds the weakest guarantees under which the search finds no violation.
//
// Raising a field's guarantee can also break a rule, because the field leaves its lane: the group of fields that change
// atomically. So nothing is inferred, and the result has passed a whole search.

/** Returns a world in which the invariant breaks under a model, or undefined. */
type Refute = (model: Model) => World | undefined

/** After this many failed choices for one level, fields are no longer raised one at a time. */
const choicesMax = 500

/** Returns the weakest model that keeps the rule, or undefined if there is none. */
function weakestModel(declared: Model, refute: Refute): Model | undefined {
  // 1. As few strong fields as possible, changed together, while all local fields are causal.
  const strong = fewestRaised(declared, 'strong', model => refute(atLeast(model, 'causal')))
  // 2. As few causal fields as possible, and then as few weak fields as possible that become eventual.
  const causal = strong && fewestRaised(strong, 'causal', model => refute(atLeast(model, 'eventual')))
  const eventual = causal && fewestRaised(causal, 'eventual', refute)
  // 3. Strong fields change together only if they must.
  return eventual && separated(eventual, declared, refute)
}

/** Known violations refute most models, which takes far less time than a search. */
function refuter(broken: World, samples: Samples): Refute {
  const known = [broken]
  const results = new Map<string, World | undefined>([[keyOf(broken.model), broken]])
  const refute: Refute = model => {
    for (const world of known) {
      const again = replay(model, world)
      if (again.broken !== undefined) return again
    }
    const { world } = search(model, samples, model.rule)
    if (world === undefined) return undefined
    known.unshift(shrink(world))
    return known[0]
  }
  return model => {
    const key = keyOf(model)
    if (!results.has(key)) results.set(key, refute(model))
    return results.get(key)
  }
}

/** Searches breadth first. A violation remains unless a field that it writes is raised, so only those are tried. */
function fewestRaised(from: Model, level: Level, refute: Refute): Model | undefined {
  const canRise = (field: Field): boolean =>
    level === 'strong' ? field.lane !== level && !containsType(field.type, 'presence') : isBelow(field, level)
  // The registers of a group move together.
  const raised = (model: Model, fields: readonly Field[]): Model => {
    const isMoved = (field: Field): boolean =>
      fields.some(other => other === field || (other.level === 'strong' && other.lane === field.lane))
    return withLevel(model, isMoved, level)
  }
  const queue = [from]
  const seen = new Set<string>()
  for (const model of queue) {
    const world = refute(model)
    if (world === undefined) return model
    const unfinished = world.sites.flatMap(({ running }) => running?.writes.map(({ at }) => at) ?? [])
    const written = new Set([...entriesOf(world).flatMap(entry => entry.written), ...unfinished])
    const fields = model.fields.filter((field, at) => written.has(at) && canRise(field))
    for (const some of queue.length < choicesMax ? fields.map(field => [field]) : [fields]) {
      const next = raised(model, some)
      const key = JSON.stringify(next.fields.map(field => field.lane))
      if (!seen.has(key)) queue.push(next)
      seen.add(key)
    }
  }
  return undefined
}

/** Takes fields out of the shared strong lane: all of them if possible, otherwise one at a time. */
function separated(model: Model, declared: Model, refute: Refute): Model {
  const ownLane = (at: number): string => {
    const field = declared.fields[at] as Field
    return field.level === 'strong' ? field.lane : `field/${field.name}`
  }
  const without = (from: Model, lanes: readonly string[]): Model => ({
    ...from,
    fields: from.fields.map((field, at) =>
      field.lane === 'strong' && lanes.includes(ownLane(at)) ? { ...field, lane: ownLane(at) } : field,
    ),
  })
  const lanes = [...new Set(model.fields.flatMap((field, at) => (field.lane === 'strong' ? [ownLane(at)] : [])))]
  const apart = without(model, lanes)
  if (refute(apart) === undefined) return apart
  return lanes.reduce((best, lane) => {
    const next = without(best, [lane])
    return refute(next) === undefined ? next : best
  }, model)
}

/** The result of {@link checkInvariant}. */
export interface InvariantReport<S extends Schema = Schema> {
  /** The verdict. `holds` means that the search found no violation, which is evidence and not proof. */
  readonly kind: 'holds' | 'violated'
  /**
   * The reason for a violation: the `initial` values, the `operations` even on a single replica, or `replication`.
   * Guarantees help only against the last one.
   */
  readonly cause: 'initial' | 'operations' | 'replication' | undefined
  /** The weakest change of guarantees under which the search finds nothing. Empty if none is needed, or none helps. */
  readonly needs: { readonly [Name in keyof S]?: 'eventual' | 'causal' | 'strong' }
  /** The strong fields that must also change atomically: as registers of one `group`, or in one `struct`. */
  readonly together: readonly (keyof S & string)[]
  /** The shortest history found and the remedy, as text. If the invariant holds, a summary of the search. */
  readonly story: string
  /** The operations that never changed anything, so `holds` does not cover them. Empty after a violation. */
  readonly untested: readonly string[]
  readonly seed: number
}

/**
 * Searches for concurrent operations that break your rule, and reports the weakest guarantees that keep it.
 *
 * @throws InvariantError `argument` if an argument is invalid, a function is async or has a bug, or no operation ever
 * changes anything.
 *
 * @example
 * ```ts
 * import fc from 'fast-check'
 * import { addWinsSet, eventual } from 'meldkit'
 * import { checkInvariant } from 'meldkit/laws'
 *
 * const report = checkInvariant({ guests: eventual(addWinsSet<string>()) }, {
 *   operations: { book: { input: fc.string(), run: ({ guests }, name) => guests.size < 2 && guests.add(name) } },
 *   invariant: ({ guests }) => guests.size <= 2,
 * })
 * report.needs // => { guests: 'strong' }
 * ```
 *
 * @see docs/invariants.md
 */
export function checkInvariant<S extends Schema, Inputs extends { readonly [name: string]: unknown }>(
  schema: S,
  options: InvariantOptions<S, Inputs>,
): InvariantReport<S> {
  const rule = ruleOf(schema, options as unknown as InvariantOptions<Schema>)
  const blank = { kind: 'violated', cause: undefined, needs: {}, together: [], untested: [], seed: rule.seed }
  return { ...blank, ...verdictOf(modelOf(rule)) } as InvariantReport<S>
}

/**
 * Runs {@link checkInvariant} in a test, and throws unless the rule holds and every operation had an effect.
 *
 * @throws InvariantError `law` with the story in the message, and the report in `detail`.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { assertInvariant } from 'meldkit/laws'
 *
 * assertInvariant({ likes: eventual(pnCounter()) }, {
 *   operations: { like: { run: ({ likes }) => likes.increment() } },
 *   invariant: ({ likes }) => likes >= 0,
 * })
 * ```
 *
 * @see docs/invariants.md
 */
export function assertInvariant<S extends Schema, Inputs extends { readonly [name: string]: unknown }>(
  schema: S,
  options: InvariantOptions<S, Inputs>,
): void {
  const report = checkInvariant(schema, options)
  if (report.kind === 'holds' && report.untested.length === 0) return
  const problem = report.kind === 'holds' ? 'was not tested with every operation' : 'is violated'
  throw new InvariantError('law', `The invariant ${problem} (seed ${report.seed}).\n\n${report.story}`, report)
}

type Verdict = Partial<InvariantReport> & Pick<InvariantReport, 'story'>

function verdictOf(model: Model): Verdict {
  const { rule } = model
  const initial = breachOf(model, siteOf(worldOf(model, 1), 0).copies)
  if (initial?.thrown !== undefined)
    throw mistake('the invariant threw for the initial values. It must return true or false.', initial.thrown.error)
  if (initial !== undefined) {
    const remedy = 'No guarantee helps. Allow these values, or declare initial content, for example with withInitial.'
    return { cause: 'initial', story: `${breachText('Before any operation, all replicas show', initial)}\n\n${remedy}` }
  }
  const samples = samplesOf(rule)
  const finding = search(model, samples, rule)
  return finding.world === undefined ? held(rule, finding) : violated(shortest(finding.world, samples, rule), samples)
}

function held({ operations }: Rule, { histories, effective, errors }: Finding): Verdict {
  const untested = operations.filter(operation => !effective.has(operation))
  const problem = `${listText(untested)} never changed anything. Check the inputs, the guards and the initial values.`
  if (effective.size === 0) {
    const [first] = errors
    const message = `nothing was tested, because ${problem}`
    if (first !== undefined) throw mistake(message, first[1])
    reject(message)
  }
  const lines = [`No violation was found in ${histories} histories. This is evidence, not proof.`]
  if (untested.length > 0) lines.push(`But ${problem}`)
  for (const operation of untested)
    if (errors.has(operation))
      lines.push(`${listText([operation])} threw ${escapeControls(errorText(errors.get(operation)))}`)
  return { kind: 'holds', untested: untested.map(({ name }) => name), story: lines.join('\n') }
}

function violated(world: World, samples: Samples): Verdict {
  const declared = world.model
  const refute = refuter(world, samples)
  const enough = weakestModel(declared, refute)
  if (enough === undefined) return beyondGuarantees(world, samples)
  const raised = enough.fields.filter((field, at) => field.level !== declared.fields[at]?.level)
  const together = enough.fields.filter(field => field.lane === 'strong')
  // Fields that are strong already are named if grouping them is the whole remedy, so that `needs` is not empty.
  const named = raised.length > 0 ? raised : together
  return {
    cause: 'replication',
    needs: Object.fromEntries(named.map(({ name, level }) => [name, level])) as InvariantReport['needs'],
    together: together.map(({ name }) => name),
    story: `${historiesText(world, refute, samples)}\n\n${adviceText(raised, together)}`,
  }
}

/** If causal order prevents the shortest history but is not the remedy, a second history shows why. */
function historiesText(world: World, refute: Refute, samples: Samples): string {
  const causal = atLeast(world.model, 'causal')
  const found = replay(causal, world).broken === undefined ? refute(causal) : undefined
  if (found === undefined) return historyText(world)
  const race = shortest(found, samples, causal.rule)
  const asDeclared = replay(world.model, race)
  if (asDeclared.broken !== undefined && operationCount(race) <= operationCount(world)) return historyText(asDeclared)
  return `${historyText(world)}\n\nCausal order is not enough:\n${historyText(race)}`
}

/** Explains a violation that no choice of guarantees prevents. */
function beyondGuarantees(world: World, samples: Samples): Verdict {
  const atomic = withLevel(world.model, () => true, 'causal')
  const limits = { ...atomic.rule, replicasMax: 1 }
  const steps = stepsOf(world).map(step => ({ ...step, replica: 0 }))
  const again = steps.reduce(applyStep, worldOf(atomic, 1))
  const alone = again.broken === undefined ? search(atomic, samples, limits).world : again
  if (alone !== undefined) {
    const remedy = 'No guarantee helps: this happens even on a single replica. Fix the operations or the invariant.'
    return { cause: 'operations', story: `${historyText(shortest(alone, samples, limits))}\n\n${remedy}` }
  }
  const hint = world.model.fields.some(({ type }) => containsType(type, 'presence'))
    ? 'A presence field cannot be strong. Use strong(lwwMap()) with a key per store.'
    : 'Fix the operations or the invariant.'
  return { cause: 'replication', story: `${historyText(world)}\n\nNo guarantee helps. ${hint}` }
}
