/** The whole search: random histories, then races in the states of a survey, then races between spellings. */

import { once } from '../../../core/base/memo'
import type { Tally } from './coverage'
import { explore } from './explore'
import { type Inputs, inputsOf } from './inputs'
import { findLimits } from './limits'
import type { Model } from './model'
import { searchRaces } from './races'
import { type Limits, searchAtRandom, searchOf } from './random-search'
import { searchSpellings } from './spelling-races'
import { surveyOf } from './survey'
import type { World } from './world'

/** Searches one rule under any choice of guarantees. */
export interface Searcher {
  readonly inputs: Inputs
  readonly tally: Tally
  /** Returns the world in which the invariant broke, if any, and the number of histories tried. */
  readonly search: (model: Model, limits?: Limits) => { readonly world: World | undefined; readonly histories: number }
  /** Returns a warning for each bound at which the survey stopped. */
  readonly gaps: () => readonly string[]
}

export function searcherOf(declared: Model): Searcher {
  const inputs = inputsOf(declared.rule)
  const tally: Tally = new Map()
  // Operations that run in sequence reach the same states under any guarantees, so one survey serves all searches.
  const surveyed = once(() => {
    const survey = surveyOf(declared, inputs, tally)
    explore(survey, survey.root)
    return { survey, edges: findLimits(survey) }
  })
  return {
    inputs,
    tally,
    search(model, limits = model.rule) {
      const search = searchOf(model, inputs, limits, tally)
      const world =
        searchAtRandom(search) ??
        searchRaces(search, surveyed().survey, surveyed().edges) ??
        searchSpellings(search, surveyed().survey)
      return { world, histories: search.histories }
    },
    gaps: () => [...surveyed().survey.warnings],
  }
}
