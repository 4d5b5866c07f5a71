/**
 * Finds the facets of a type: reconcile, undo and `why`.
 *
 * A custom type provides its own. Those of built-in types are in `facets-*.ts` and `reasons.ts`, so that a bundler can
 * drop them or load them later.
 */

import { memoByIdentity } from '../core/base/memo'
import type { AnyCrdt, Facets, FacetsOf, State } from './contract'
import {
  causalLengthSetFacets,
  dotSetFacets,
  growOnlySetFacets,
  lwwMapFacets,
  mvMapFacets,
  orMapFacets,
  structFacets,
} from './facets-keyed'
import type { EditFacets } from './facets-shared'
import {
  boundedCounterFacets,
  flagFacets,
  gCounterFacets,
  lwwRegisterFacets,
  mvRegisterFacets,
  orderedRegisterFacets,
  pnCounterFacets,
  presenceFacets,
  registerFacets,
} from './facets-values'
import { noFacets, reasonsOf } from './reasons'

export { showsSame } from './shows-same'

// Each function accepts only the type with its tag.
// biome-ignore lint/suspicious/noExplicitAny: see above
const makers: { readonly [tag: string]: (type: any, facetsOf: FacetsOf) => EditFacets<any> } = {
  addWinsSet: dotSetFacets,
  boundedCounter: boundedCounterFacets,
  disableWinsFlag: flagFacets,
  causalLengthSet: causalLengthSetFacets,
  enableWinsFlag: flagFacets,
  lwwMap: lwwMapFacets,
  lwwRegister: lwwRegisterFacets,
  maxRegister: orderedRegisterFacets,
  mvMap: mvMapFacets,
  gCounter: gCounterFacets,
  growOnlySet: growOnlySetFacets,
  minRegister: orderedRegisterFacets,
  mvRegister: mvRegisterFacets,
  openStruct: structFacets,
  orMap: orMapFacets,
  pnCounter: pnCounterFacets,
  register: registerFacets,
  resettableCounter: pnCounterFacets,
  presence: presenceFacets,
  removeWinsSet: dotSetFacets,
  struct: structFacets,
}

const builtIn: FacetsOf = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => {
  if (type.facetsFrom !== undefined) return type.facetsFrom(find)
  const make = Object.hasOwn(makers, type.tag) ? makers[type.tag] : undefined
  if (make === undefined) throw noFacets(type)
  return { ...make(type, find), ...reasonsOf(type) }
})

const find: FacetsOf = type => type.facets ?? builtIn(type)

/**
 * True if a type and all its children support reconcile, undo and `why`.
 *
 * @example
 * ```ts
 * import { orMap, pnCounter } from 'meldkit'
 * import { hasFacets } from 'meldkit/types'
 *
 * hasFacets(orMap(pnCounter())) // => true
 * ```
 */
export function hasFacets(type: AnyCrdt): boolean {
  if (type.facets !== undefined) return true
  const isKnown = type.facetsFrom !== undefined || Object.hasOwn(makers, type.tag)
  return isKnown && type.children.every(([, child]) => hasFacets(child))
}

/**
 * Returns the facets of a type: its `reconcile`, `inverse` and `why` functions.
 *
 * @throws InvariantError `argument` when a custom type has no facets.
 *
 * @example
 * ```ts
 * import { change, lwwRegister, merge, replica } from 'meldkit'
 * import { facetsOf } from 'meldkit/types'
 *
 * const Title = lwwRegister('')
 * const [alice] = change(Title, replica(Title, 'alice'), title => title.set('draft'))
 * const [bob] = change(Title, replica(Title, 'bob'), title => title.set('final'))
 * facetsOf(Title).why(merge(Title, alice, bob).state).losers // => [{ dot: '1@alice', value: 'draft', stamp: 1 }]
 * ```
 */
export function facetsOf<T extends AnyCrdt>(type: T): Facets<State<T>> {
  return find(type)
}
