/**
 * An *idle* window is one that its client keeps without a subscriber. If it would need a long count, it gets a
 * *stand-in* instead: a filter for the rows that the client holds. Those stay up to date, but no other row enters.
 */

import { champEach } from '../../core/collections/champ'
import { champUnder } from '../../core/collections/champ-join'
import { hashKey } from '../../core/collections/key'
import type { Count } from './count'
import type { Filter } from './filter'
import type { Version } from './version'

/** The hashes of the keys that a client holds, by the ids of its idle windows. Empty until it is asked for them. */
export type IdleWindows = ReadonlyMap<string, readonly number[]>

/** A hash has this many digits of the trie, with five bits each. A collision only keeps one more matching row. */
const hashDigits = 6

export const heldHashOf = (key: string): number => hashKey(key, 0) & ((1 << (5 * hashDigits)) - 1)

const prefix = 'held '

/** Returns the id of the window that a filter stands in for, if it does. */
export const windowIdOf = ({ id }: Filter): string | undefined =>
  id.startsWith(prefix) ? id.slice(prefix.length) : undefined

/** The rows are those of the window's last count, or else those with the client's hashes. */
export function standInFor(window: Filter, version: Version, last?: Count, hashes: readonly number[] = []): Filter {
  const keys = new Set(last?.first.slice(0, window.limit).map(({ key }) => key))
  for (const hash of last ? [] : hashes) {
    const digits = Array.from({ length: hashDigits }, (_, level) => (hash >>> (5 * level)) & 31)
    champEach(champUnder(version.cellsOf(window.field), digits), (_, key) => {
      if (heldHashOf(key as string) === hash) keys.add(key as string)
    })
  }
  return { ...window, id: prefix + window.id, keys, limit: undefined }
}
