/**
 * Tells whether a delta only removes, from what its type writes: then a store takes it that has no room for more.
 *
 * What removes names dots that are gone, elements that are deleted, or writes that hold nothing: no value of an
 * `lwwMap`, `false` in a `removeWinsSet`, the trash of a tree. Where it is not sure, the answer is no.
 */
import type { Writer } from './format'
import { sizeWriter } from './size-writer'

/** The place of a tree's node in the trash. */
const trash = 1

/** Whether what `write` writes adds nothing. */
export function removesOnly(write: (writer: Writer) => void): boolean {
  let adds = false
  /** Undefined outside of a write that stands, then whether something was written in it. */
  let isTold: boolean | undefined
  const tell = (isRemoval: boolean): void => {
    if (!isRemoval || isTold === undefined) adds = true
    isTold = true
  }
  const writer: Writer = Object.assign(sizeWriter(), {
    value: (of: unknown) => tell(of === false),
    optional: (of: unknown) => tell(of === undefined),
    text: (of: string) => {
      if (of.length > 0) adds = true
    },
    uint: (of: number) => {
      if (isTold !== undefined) tell(isTold || of === trash)
    },
    // Elements of sequences are placed behind a list of who wrote them; a record lists its fields as pairs.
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
        const outer = isTold
        isTold = false
        each(entry, writer)
        if (!isTold) adds = true
        isTold = outer
      }
    },
  })
  write(writer)
  return !adds
}
