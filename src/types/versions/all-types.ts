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
import { text } from '../sequences/text/text'
import { tree } from '../sequences/tree/tree'
import type { TypeCode, TypeModules } from './catalog'
import { lists } from './list-types'
import { richTypes } from './rich-types'

const modules: TypeModules = {
  addWinsSet: { addWinsSet },
  boundedCounter: { boundedCounter },
  causalLengthSet: { causalLengthSet },
  disableWinsFlag: { disableWinsFlag },
  enableWinsFlag: { enableWinsFlag },
  gCounter: { gCounter },
  growOnlySet: { growOnlySet },
  lwwMap: { lwwMap },
  lwwRegister: { lwwRegister },
  maxRegister: { maxRegister },
  minRegister: { minRegister },
  mvMap: { mvMap },
  mvRegister: { mvRegister },
  orMap: { orMap },
  pnCounter: { pnCounter },
  presence: { presence },
  register: { register },
  removeWinsSet: { removeWinsSet },
  resettableCounter: { resettableCounter },
  list: lists,
  movableList: lists,
  richDocument: richTypes,
  richText: richTypes,
  text: { text },
  tree: { tree },
  latticeRegister: {
    latticeRegister,
    lexicographicLattice,
    maxLattice,
    minLattice,
    productLattice,
    recordLattice,
    unionLattice,
  },
}

/** Returns the module of any built-in type at once. */
export const allTypes: TypeCode = tag => modules[tag]
