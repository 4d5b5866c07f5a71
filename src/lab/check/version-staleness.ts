/** Measures how far reads lag behind writes, in versions. */

import { show } from '../../core/base/error'
import { defined, isCount } from './collections'
import { isRelevant } from './evidence'
import { type History, refuse } from './history'
import {
  checkLinearizable,
  type LinearizableOptions,
  mergedOrder,
  type Searched,
  searchObjects,
  simplerHistories,
} from './linearizable'
import { illegal, type Model } from './model'
import { valueText } from './value-text'
import { type Satisfied, satisfied, type Undecided, undecided, type Violation } from './verdict'

/** Options of {@link versionStaleness}. */
export interface VersionStalenessOptions extends LinearizableOptions {
  /** The largest acceptable `k`. Default: the number of versions, so any lag is accepted. */
  readonly kMax?: number
}

/** The result of {@link versionStaleness}: a verdict that, if `ok`, includes the smallest `k`. */
export type VersionStaleness = (Satisfied & { readonly k: number }) | Undecided | Violation

// Aiyer, Alvisi and Bazzi, "On the availability of non-strict quorum systems" (DISC 2005); Golab, Hurwitz and Li, "On
// the k-atomicity-verification problem" (ICDCS 2013). We differ: any model, a search instead of bounds on k, and values
// need not be unique. The largest k of all objects counts. States are k times as large as in `checkLinearizable`.
/**
 * Measures the smallest `k` such that every read returns one of the `k` newest versions (k-atomicity). `k` = 1 means
 * linearizable.
 *
 * Every operation that is not a read acts on the newest version and creates a new one, even with an equal value. The
 * verdict is `violation` if `kMax` is not enough. Runs about log2 `k` searches of up to `stepsMax` steps each.
 *
 * @throws InvariantError `argument` if `kMax` is not a positive integer; otherwise like {@link checkLinearizable}.
 *
 * @example
 * ```ts
 * import { type History, registerModel, versionStaleness } from 'meldkit/check'
 *
 * const history: History = [
 *   { process: 'alice', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 0, return: 1 },
 *   { process: 'alice', key: 'x', name: 'write', input: 2, outcome: 'ok', call: 2, return: 3 },
 *   { process: 'bob', key: 'x', name: 'read', output: 1, outcome: 'ok', call: 4, return: 5 },
 * ]
 * const staleness = versionStaleness(registerModel(0), history)
 * staleness.kind === 'ok' && staleness.k // => 2
 * versionStaleness(registerModel(0), history, { kMax: 1 }).kind // => 'violation'
 * ```
 *
 * @see docs/check.md
 */
export function versionStaleness<State>(
  model: Model<State>,
  history: History,
  options: VersionStalenessOptions = {},
): VersionStaleness {
  const { kMax = versionsOf(model, history), ...searchOptions } = options
  if (!isCount(kMax) || kMax < 1)
    refuse(`Version staleness: kMax must be a whole number of at least 1, got ${show(kMax)}. 1 is linearizability.`)
  // A history that is valid for k is valid for any larger k. So k doubles until it is enough, then we bisect.
  let [tooFew, enough, steps] = [0, kMax + 1, 0]
  let found: Searched | undefined
  while (enough - tooFew > 1) {
    const k = found ? (tooFew + enough) >> 1 : Math.min(kMax, Math.max(1, tooFew * 2))
    const searched = searchObjects(staleModel(model, k), history, searchOptions)
    steps += searched.steps
    if (searched.undecided.length > 0) {
      const versions = k === 1 ? 'the newest version' : `one of the ${k} newest versions`
      const reason = `The search could not decide if each read returns ${versions}. Allow more steps, or record ${simplerHistories}.`
      return undecided(guaranteeOf(kMax), steps, reason)
    }
    if (searched.refuted) tooFew = k
    else {
      enough = k
      found = searched
    }
  }
  if (found) {
    const verdict = satisfied(history, guaranteeOf(enough), steps, mergedOrder(found.searches))
    return verdict.kind === 'ok' ? { ...verdict, k: enough } : verdict
  }
  const verdict = checkLinearizable(staleModel(model, kMax), history, searchOptions)
  return { ...(verdict as Violation), guarantee: guaranteeOf(kMax), steps: steps + verdict.steps }
}

const guaranteeOf = (k: number): string => (k === 1 ? 'linearizability' : `reads of the ${k} newest versions`)

/** Counts all versions, including the initial one. No read can lag further. */
function versionsOf<State>(model: Model<State>, history: History): number {
  return 1 + history.filter(operation => isRelevant(model, operation) && !model.isRead(operation)).length
}

/** The last `k` states, newest first. */
export type Versions<State> = readonly State[]

/** Wraps a model so that a read may see any of the `k` newest versions. */
function staleModel<State>(model: Model<State>, k: number): Model<Versions<State>> {
  return {
    name: `${model.name}, ${k} versions`,
    initial: [model.initial],
    step(versions, operation) {
      if (model.isRead(operation))
        return versions.some(state => model.step(state, operation) !== illegal) ? versions : illegal
      const next = model.step(versions[0] as State, operation)
      return next === illegal ? illegal : [next as State, ...versions.slice(0, k - 1)]
    },
    stateKey: versions => valueText(model.stateKey === undefined ? versions : versions.map(model.stateKey)),
    isRead: model.isRead,
    ...defined({ about: model.about, isOutputOptional: model.isOutputOptional }),
  }
}
