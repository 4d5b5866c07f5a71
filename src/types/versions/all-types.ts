/**
 * The code of all built-in types, for callers that cannot wait for it. A store loads each type separately
 * (`store/type-code.ts`).
 */

import { addWinsSet } from '../add-wins-set'
import { boundedCounter } from '../bounded-counter'
import { causalLengthSet } from '../causal-length-set'
import { disableWinsFlag } from '../disable-wins-flag'
import { enableWinsFlag } from '../enable-wins-flag'
import { gCounter } from '../g-counter'
import { growOnlySet } from '../grow-only-set'
import {
  latticeRegister,
  lexicographicLattice,
  maxLattice,
  minLattice,
  productLattice,
  recordLattice,
  unionLattice,
} from '../lattice'
import { lwwMap } from '../lww-map'
import { lwwRegister } from '../lww-register'
import { maxRegister } from '../max-register'
import { minRegister } from '../min-register'
import { mvMap } from '../mv-map'
import { mvRegister } from '../mv-register'
import { orMap } from '../or-map'
import { pnCounter } from '../pn-counter'
import { presence } from '../presence'
import { register } from '../register'
import { removeWinsSet } from '../remove-wins-set'
import { resettableCounter } from '../resettable-counter'
import { list } from '../sequences/list/list'
import { movableList } from '../sequences/list/movable-list'
import { richDocument } from '../sequences/rich-text/rich-document'
import { richText } from '../sequences/rich-text/rich-text'
import { text } from '../sequences/text/text'
import { tree } from '../sequences/tree/tree'
import type { TypeCode } from './catalog'

/** One object can serve as the module of every type, because their exports have different names. */
const allExports = {
  addWinsSet,
  boundedCounter,
  causalLengthSet,
  disableWinsFlag,
  enableWinsFlag,
  gCounter,
  growOnlySet,
  lwwMap,
  lwwRegister,
  maxRegister,
  minRegister,
  mvMap,
  mvRegister,
  orMap,
  pnCounter,
  presence,
  register,
  removeWinsSet,
  resettableCounter,
  list,
  movableList,
  richDocument,
  richText,
  text,
  tree,

  latticeRegister,
  lexicographicLattice,
  maxLattice,
  minLattice,
  productLattice,
  recordLattice,
  unionLattice,
}

/** Returns the module of any built-in type at once. */
export const allTypes: TypeCode = () => allExports
