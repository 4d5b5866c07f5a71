/** Detects deltas that only remove data. */
import type { Writer } from './format'
import { sizeWriter } from './size-writer'

/** The number that a tree writes for a move to the trash. */
const trash = 1

/**
 * Returns true if a delta certainly only removes data. A store that is full still accepts those.
 *
 * Removals are tombstones, deleted elements, and writes without content: a delete in an `lwwMap`, `false` in a
 * `removeWinsSet`, or a move to a tree's trash.
 */
export function removesOnly(write: (writer: Writer) => void): boolean {
  let adds = false
  /** Undefined outside a live entry. Inside one, true once it has written any payload. */
  let hasPayload: boolean | undefined
  const notePayload = (isRemoval: boolean): void => {
    if (!isRemoval || hasPayload === undefined) adds = true
    hasPayload = true
  }
  const writer: Writer = Object.assign(sizeWriter(), {
    value: (of: unknown) => notePayload(of === false),
    optional: (of: unknown) => notePayload(of === undefined),
    text: (of: string) => {
      if (of.length > 0) adds = true
    },
    uint: (of: number) => {
      if (hasPayload !== undefined) notePayload(hasPayload || of === trash)
    },
    // A sequence that inserts elements starts with a list of their writers. A struct lists its fields as pairs.
    list: <Item>(items: readonly Item[], each: (item: Item, index: number) => void) => {
      if (items.length > 0 && !Array.isArray(items[0])) adds = true
      else items.forEach(each)
    },
    dot: () => {
      adds = true
    },
    dots<Entry extends { readonly stamp: number }>(
      entries: readonly Entry[],
      _: boolean,
      each: (entry: Entry, to: Writer) => void,
    ) {
      for (const entry of entries) {
        if (entry.stamp < 0) continue
        const outer = hasPayload
        hasPayload = false
        each(entry, writer)
        if (!hasPayload) adds = true
        hasPayload = outer
      }
    },
  })
  write(writer)
  return !adds
}
