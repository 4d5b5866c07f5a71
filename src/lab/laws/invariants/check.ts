/**
 * Tests a rule of an application against the guarantees of its schema. See docs/internals/laws.md for the design.
 *
 * A *world* is the state of all replicas after some steps. A *model* is one choice of guarantees for the fields.
 */

import { InvariantError } from '../../../core/base/error'
import { escapeControls } from '../../../core/base/log-text'
import { containsType } from '../../../runtime/plan'
import type { Schema } from '../../../schema/schema'
import { withFastCheck } from '../fast-check-version'
import { breachOf, errorText, mistake } from './copies'
import { countsOf, countsText, type InvariantCounts, rarelyEffective } from './coverage'
import { atLeast, type InvariantOptions, type Model, modelOf, type Rule, reject, ruleOf, withLevel } from './model'
import { type Searcher, searcherOf } from './search'
import { operationCount, replay, shortest, stepsOf } from './shrink'
import { adviceText, breachText, historyText, listText } from './story'
import { type Refute, refuter, weakestModel } from './weakest'
import { afterSetup, applyStep, siteOf, type World, worldOf } from './world'

/** The verdict of {@link checkInvariant}, and its advice. */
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

/** The result of {@link checkInvariant}: its verdict, and how much the search covered. */
export interface InvariantResult<S extends Schema = Schema> extends InvariantReport<S> {
  /** How often each operation changed something and how often it did nothing, by name. */
  readonly operations: { readonly [name: string]: InvariantCounts }
  /**
   * The gaps of the search that make `holds` weak evidence, each with a remedy. Empty after a violation.
   *
   * One such gap is an operation that changed something fewer than 20 times. Only an `untested` operation fails
   * `assertInvariant`.
   */
  readonly warnings: readonly string[]
}

/**
 * Searches for concurrent operations that break your rule, and reports the weakest guarantees that keep it.
 *
 * @throws InvariantError `argument` if an argument is invalid, a function is async or has a bug, or no operation ever
 * changes anything.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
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
): InvariantResult<S> {
  return withFastCheck(() =>
    resultOf(ruleOf(schema, options as unknown as InvariantOptions<Schema>)),
  ) as InvariantResult<S>
}

function resultOf(rule: Rule): InvariantResult {
  const blank = { kind: 'violated', cause: undefined, needs: {}, together: [], untested: [], warnings: [] }
  const model = modelOf(rule)
  const searcher = searcherOf(model)
  const verdict = verdictOf(model, searcher)
  const operations = Object.fromEntries(rule.operations.map(each => [each.name, countsOf(searcher.tally, each)]))
  return { ...blank, ...verdict, operations, seed: rule.seed } as InvariantResult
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

type Verdict = Partial<InvariantResult> & Pick<InvariantReport, 'story'>

function verdictOf(model: Model, searcher: Searcher): Verdict {
  const { rule } = model
  const initial = breachOf(model, siteOf(worldOf(model, 1), 0).copies)
  if (initial?.thrown !== undefined)
    throw mistake('the invariant threw for the initial values. It must return true or false.', initial.thrown.error)
  if (initial !== undefined) {
    const remedy = 'No guarantee helps. Allow these values, or declare initial content, for example with withInitial.'
    return { cause: 'initial', story: `${breachText('Before any operation, all replicas show', initial)}\n\n${remedy}` }
  }
  const { world, histories } = searcher.search(model)
  if (world === undefined) return held(rule, searcher, histories)
  return violated(shortest(world, searcher.inputs, rule), searcher)
}

function held({ operations }: Rule, { tally, gaps }: Searcher, histories: number): Verdict {
  const untested = operations.filter(operation => countsOf(tally, operation).changed === 0)
  const errors = untested.flatMap(operation => {
    const refusal = tally.get(operation)?.refusal
    return refusal === undefined ? [] : [{ operation, ...refusal }]
  })
  const problem = `${listText(untested)} never changed anything. Check the inputs, the guards and the initial values.`
  if (untested.length === operations.length) {
    const message = `nothing was tested, because ${problem}`
    if (errors[0] !== undefined) throw mistake(message, errors[0].error)
    reject(message)
  }
  const warnings = [...(untested.length > 0 ? [problem] : []), ...rarelyEffective(tally), ...gaps()]
  const lines = [
    `No violation was found in ${histories} histories. This is evidence, not proof.`,
    ...operations.map(operation => `  ${countsText(tally, operation)}`),
    ...warnings.map(warning => `Warning: ${warning}`),
    ...errors.map(({ operation, error }) => `${listText([operation])} threw ${escapeControls(errorText(error))}`),
  ]
  return { kind: 'holds', untested: untested.map(({ name }) => name), warnings, story: lines.join('\n') }
}

function violated(world: World, searcher: Searcher): Verdict {
  const declared = world.model
  const refute = refuter(world, model => searcher.search(model).world)
  const enough = weakestModel(declared, refute)
  if (enough === undefined) return beyondGuarantees(world, searcher)
  const raised = enough.fields.filter((field, at) => field.level !== declared.fields[at]?.level)
  const together = enough.fields.filter(field => field.lane === 'strong')
  // Fields that are strong already are named if grouping them is the whole remedy, so that `needs` is not empty.
  const named = raised.length > 0 ? raised : together
  return {
    cause: 'replication',
    needs: Object.fromEntries(named.map(({ name, level }) => [name, level])) as InvariantReport['needs'],
    together: together.map(({ name }) => name),
    story: `${historiesText(world, refute, searcher)}\n\n${adviceText(raised, together)}`,
  }
}

/** If causal order prevents the shortest history but is not the remedy, a second history shows why. */
function historiesText(world: World, refute: Refute, { inputs }: Searcher): string {
  const causal = atLeast(world.model, 'causal')
  const found = replay(causal, world).broken === undefined ? refute(causal) : undefined
  if (found === undefined) return historyText(world)
  const race = shortest(found, inputs, causal.rule)
  const asDeclared = replay(world.model, race)
  if (asDeclared.broken !== undefined && operationCount(race) <= operationCount(world)) return historyText(asDeclared)
  return `${historyText(world)}\n\nCausal order is not enough:\n${historyText(race)}`
}

/** Explains a violation that no choice of guarantees prevents. */
function beyondGuarantees(world: World, { inputs, search }: Searcher): Verdict {
  const atomic = withLevel(world.model, () => true, 'causal')
  const limits = { ...atomic.rule, replicasMax: 1 }
  const steps = stepsOf(world).map(step => ({ ...step, replica: 0 }))
  const again = steps.reduce(applyStep, afterSetup(world, atomic, 1))
  const alone = again.broken === undefined ? search(atomic, limits).world : again
  if (alone !== undefined) {
    const remedy = 'No guarantee helps: this happens even on a single replica. Fix the operations or the invariant.'
    return { cause: 'operations', story: `${historyText(shortest(alone, inputs, limits))}\n\n${remedy}` }
  }
  const hint = world.model.fields.some(({ type }) => containsType(type, 'presence'))
    ? 'A presence field cannot be strong. Use strong(lwwMap()) with a key per store.'
    : 'Fix the operations or the invariant.'
  return { cause: 'replication', story: `${historyText(world)}\n\nNo guarantee helps. ${hint}` }
}
