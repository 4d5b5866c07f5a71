/**
 * Saves the content sizes of large records, so that a start need not measure each of them beside the merged state.
 *
 * The list is only a cache. A record that it lacks, or lists with another length, is measured.
 */

import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import { persist } from '../kernel/effects'
import type { StepContext } from '../kernel/part'
import type { DiskRecord } from '../state/class-state'
import { checked, opened, tryDecode } from '../wire/blobs'

type Size = Pick<DiskRecord<AnyCrdt>, 'number' | 'bytes' | 'content'>

/** The key of the list. Releases that do not know it leave it as it is. */
export const sizesKey = (of: DataClass): string => `sizes/${of}`

const mark = 0x535a

const isLarge = ({ delta, content }: DiskRecord<AnyCrdt>): boolean => delta === undefined && content > 0

/** Adds the list to the write that has just begun, if that has a large record. */
export function saveSizes(context: StepContext, of: DataClass): void {
  const { records, writing } = context[of].disk
  if (writing === undefined || !isLarge(writing.record)) return
  const large = [...records, writing.record].filter(isLarge)
  const list = checked(mark, ({ head }) =>
    head.list(large, ({ number, bytes, content }) => {
      for (const value of [number, bytes, Math.round(content)]) head.uint(value)
    }),
  )
  persist(context, sizesKey(of), list)
}

/** Returns no sizes for a list that is absent or damaged. */
export function readSizes(list: Uint8Array | undefined): readonly Size[] {
  const read = (from: Uint8Array): readonly Size[] =>
    opened(from, mark, ({ head }) =>
      head.list(() => ({ number: head.uint(), bytes: head.uint(), content: head.uint() })),
    )
  return (list && tryDecode(() => read(list))) ?? []
}
