/**
 * The code that reads other schema versions. It loads each built-in type when data of that type first arrives.
 */

import type { AnyCrdt } from '../types/contract'
import type { TypeCode, TypeModules } from '../types/versions/catalog'
import { translatorOf } from '../types/versions/translator'
import type { Translator } from '../types/versions/version-reader'
import { type Lazy, type Loadable, lazy } from './lazy'
import type * as sequences from './sequence-code'

type Modules = Omit<TypeModules, sequences.SequenceTag> & { readonly text: typeof sequences }

/** The modules by tag. The module of `text` lists those of the other sequences. */
export const typeCode: { readonly [Tag in keyof Modules]: Lazy<Modules[Tag]> } = {
  addWinsSet: /* @__PURE__ */ lazy('addWinsSet', () => import('../types/add-wins-set')),
  boundedCounter: /* @__PURE__ */ lazy('boundedCounter', () => import('../types/bounded-counter')),
  causalLengthSet: /* @__PURE__ */ lazy('causalLengthSet', () => import('../types/causal-length-set')),
  disableWinsFlag: /* @__PURE__ */ lazy('disableWinsFlag', () => import('../types/disable-wins-flag')),
  enableWinsFlag: /* @__PURE__ */ lazy('enableWinsFlag', () => import('../types/enable-wins-flag')),
  gCounter: /* @__PURE__ */ lazy('gCounter', () => import('../types/g-counter')),
  growOnlySet: /* @__PURE__ */ lazy('growOnlySet', () => import('../types/grow-only-set')),
  latticeRegister: /* @__PURE__ */ lazy('latticeRegister', () => import('../types/lattice')),
  lwwMap: /* @__PURE__ */ lazy('lwwMap', () => import('../types/lww-map')),
  lwwRegister: /* @__PURE__ */ lazy('lwwRegister', () => import('../types/lww-register')),
  maxRegister: /* @__PURE__ */ lazy('maxRegister', () => import('../types/max-register')),
  minRegister: /* @__PURE__ */ lazy('minRegister', () => import('../types/min-register')),
  mvMap: /* @__PURE__ */ lazy('mvMap', () => import('../types/mv-map')),
  mvRegister: /* @__PURE__ */ lazy('mvRegister', () => import('../types/mv-register')),
  orMap: /* @__PURE__ */ lazy('orMap', () => import('../types/or-map')),
  pnCounter: /* @__PURE__ */ lazy('pnCounter', () => import('../types/pn-counter')),
  presence: /* @__PURE__ */ lazy('presence', () => import('../types/presence')),
  register: /* @__PURE__ */ lazy('register', () => import('../types/register')),
  removeWinsSet: /* @__PURE__ */ lazy('removeWinsSet', () => import('../types/remove-wins-set')),
  resettableCounter: /* @__PURE__ */ lazy('resettableCounter', () => import('../types/resettable-counter')),
  text: /* @__PURE__ */ lazy('sequences', () => import('./sequence-code')),
}

const loadedTypes = (tag => {
  const all = Object.hasOwn(typeCode, tag) ? typeCode : typeCode.text.get().sequenceCode
  return (Reflect.get(all, tag) as Lazy<unknown>).get()
}) as TypeCode

/** Returns a translator whose methods throw `NotLoadedError` for a type that is not loaded. */
export function lazyTranslator(types: readonly AnyCrdt[]): Translator {
  return translatorOf(loadedTypes, types)
}

/** Returns true if all built-in types are loaded. */
export function hasAllTypes(): boolean {
  return hasAll(typeCode) && hasAll(typeCode.text.get().sequenceCode)
}

/** Loads all built-in types. */
export async function loadAllTypes(): Promise<void> {
  await loadAll(typeCode)
  await loadAll(typeCode.text.get().sequenceCode)
}

type ByTag = { readonly [tag: string]: Loadable }

const hasAll = (all: ByTag): boolean => Object.values(all).every(code => code.isLoaded())
const loadAll = (all: ByTag): Promise<unknown> => Promise.all(Object.values(all).map(code => code.load()))
