/**
 * The code that reads other schema versions. It loads the built-in types when data of an undeclared one first arrives.
 */

import { lazy, loadAll, notLoaded } from '../runtime/lazy'
import type { AnyCrdt } from '../types/contract'
import type { TypeCode } from '../types/versions/catalog'
import { translatorOf } from '../types/versions/translator'
import type { Translator } from '../types/versions/version-reader'

/** The built-in types, in two modules. */
export const typeCode = {
  basicTypes: /* @__PURE__ */ lazy('data types', () => import('../types/versions/basic-types')),
  sequenceTypes: /* @__PURE__ */ lazy('sequences', () => import('../types/versions/sequence-types')),
} as const

const sequenceTags = ['list', 'movableList', 'richDocument', 'richText', 'text', 'tree']

const loadedTypes = ((tag): object =>
  sequenceTags.includes(tag)
    ? typeCode.sequenceTypes.get().sequenceTypes
    : typeCode.basicTypes.get().basicTypes) as TypeCode

/** Returns a translator whose methods throw `NotLoadedError` for a type that is not loaded. */
export function lazyTranslator(types: readonly AnyCrdt[]): Translator {
  return translatorOf(loadedTypes, types)
}

/** Returns true if all built-in types are loaded. */
export function hasAllTypes(): boolean {
  return notLoaded(Object.values(typeCode)).length === 0
}

/** Loads all built-in types. */
export async function loadAllTypes(): Promise<void> {
  await loadAll(Object.values(typeCode))
}
