/**
 * The code that reads other schema versions. It loads each built-in type when data of that type first arrives.
 */

import { type Lazy, type Loadable, lazy, lazyTable, loadAll, notLoaded } from '../store/lazy'
import type { AnyCrdt } from '../types/contract'
import type { TypeCode, TypeModules } from '../types/versions/catalog'
import { translatorOf } from '../types/versions/translator'
import type { Translator } from '../types/versions/version-reader'
import type * as sequences from './sequence-code'

type Modules = Omit<TypeModules, sequences.SequenceTag> & { readonly text: typeof sequences }

/** The modules by tag. The module of `text` lists those of the other sequences. */
export const typeCode: { readonly [Tag in keyof Modules]: Lazy<Modules[Tag]> } = {
  ...lazyTable({
    addWinsSet: () => import('../types/add-wins-set'),
    boundedCounter: () => import('../types/bounded-counter'),
    causalLengthSet: () => import('../types/causal-length-set'),
    disableWinsFlag: () => import('../types/disable-wins-flag'),
    enableWinsFlag: () => import('../types/enable-wins-flag'),
    gCounter: () => import('../types/g-counter'),
    growOnlySet: () => import('../types/grow-only-set'),
    latticeRegister: () => import('../types/lattice'),
    lwwMap: () => import('../types/lww-map'),
    lwwRegister: () => import('../types/lww-register'),
    maxRegister: () => import('../types/max-register'),
    minRegister: () => import('../types/min-register'),
    mvMap: () => import('../types/mv-map'),
    mvRegister: () => import('../types/mv-register'),
    orMap: () => import('../types/or-map'),
    pnCounter: () => import('../types/pn-counter'),
    presence: () => import('../types/presence'),
    register: () => import('../types/register'),
    removeWinsSet: () => import('../types/remove-wins-set'),
    resettableCounter: () => import('../types/resettable-counter'),
  }),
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
  await loadAll(Object.values(typeCode))
  await loadAll(Object.values(typeCode.text.get().sequenceCode))
}

const hasAll = (byTag: { readonly [tag: string]: Loadable }): boolean => notLoaded(Object.values(byTag)).length === 0
