/**
 * The reserved replica ids under which initial content is written. Each id includes a hash of the field's name, so a
 * program can find the field without declaring that content.
 */

import { hashKey } from '../core/collections/key'
import type { CausalContext } from './causal-context'
import { mapReplicas } from './replica-map'

export const initialPrefix = '~initial-'

/** Returns the name of all writers of initial content in a top-level field. */
export function initialName(field: string): string {
  return initialPrefix + (hashKey(field, 0) >>> 0).toString(36)
}

/** Returns true for a writer of initial content, in one top-level field or in any. */
export function isInitialWriter(id: string, field?: string): boolean {
  return id.startsWith(initialPrefix) && (field === undefined || id.startsWith(`${initialName(field)}#`))
}

/**
 * Removes the dots (write ids) of initial content, unless nothing would remain. They cannot identify a change, because
 * all first edits of a field share them.
 */
export function authoredDots(dots: CausalContext): CausalContext {
  const authored = mapReplicas(dots, (runs, id) => (isInitialWriter(id) ? undefined : runs))
  return authored.ids.length > 0 ? authored : dots
}
