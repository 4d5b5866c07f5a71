/**
 * The draft of a `Uint8Array`. Native functions reject a proxy, so the recipe gets a real copy, and a comparison finds
 * its edits.
 *
 * Dates have no drafts. Their setters throw, and recipes may compare them with those of the view by identity.
 */

import { ownBytes } from '../codec/byte-values'
import { valuesEqual } from '../codec/value'
import { markModified, type Origin, type Part, partKey } from './draft-part'

/** Makes the draft of bytes. O(length). */
export function bytesPart(view: Uint8Array, { session, parent, key }: Origin): Part {
  const draft = ownBytes(view)
  const part: Part = { session, view, parent, key, draft, isModified: false, finish: () => draft }
  Object.defineProperty(draft, partKey, { value: part })
  for (let at: Part | undefined = part; at !== undefined; at = at.parent) {
    at.leaves ??= []
    at.leaves.push(part)
  }
  return part
}

/** Returns true if the recipe has written to a part or a descendant. Marks the edited bytes among them. */
export function detectEdits(part: Part): boolean {
  for (const leaf of part.leaves ?? []) if (!leaf.isModified && !valuesEqual(leaf.view, leaf.draft)) markModified(leaf)
  return part.isModified
}

/** Returns the original of a draft of bytes. Returns any other value as it is. */
export function originalOfBytes(value: unknown): unknown {
  const part = (value as { [partKey]?: Part } | undefined)?.[partKey]
  return part !== undefined && part.leaves?.[0] === part ? part.view : value
}
