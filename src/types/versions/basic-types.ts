/** All built-in types except sequences. They share most of their code, so a store loads them together. */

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

export const basicTypes = {
  addWinsSet,
  boundedCounter,
  causalLengthSet,
  disableWinsFlag,
  enableWinsFlag,
  gCounter,
  growOnlySet,
  latticeRegister,
  lexicographicLattice,
  maxLattice,
  minLattice,
  productLattice,
  recordLattice,
  unionLattice,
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
} as const
