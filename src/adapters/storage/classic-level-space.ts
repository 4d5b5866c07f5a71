/** Makes LevelDB free deleted records. By itself it keeps them until many megabytes more have been written. */

import type { LevelLike } from './abstract-level'

/** Fewer deleted bytes are not worth a compaction. */
const deletedMin = 256 * 1024

/** These two span all keys. No record has them, because UTF-8 never has the byte 255. */
const allKeys = [/* @__PURE__ */ Uint8Array.of(0, 255), /* @__PURE__ */ Uint8Array.of(255)] as const

/** The part of `ClassicLevel` that compacts. */
interface Compactor {
  batch(deletions: { type: 'del'; key: Uint8Array }[], options: { readonly keyEncoding: 'view' }): Promise<void>
  compactRange(start: Uint8Array, end: Uint8Array, options: { readonly keyEncoding: 'view' }): Promise<void>
}

/**
 * Wraps a database, and compacts it in the background once more was deleted or overwritten than is left. Its `iterator`
 * must be read once before the first batch.
 */
export function compacting(level: LevelLike, compactor: Compactor): LevelLike {
  const sizes = new Map<string, number>()
  let live = 0
  let deleted = 0
  let running: Promise<void> | undefined

  function track(key: string, size: number | undefined): void {
    const old = sizes.get(key) ?? 0
    deleted += old
    live += (size ?? 0) - old
    if (size === undefined) sizes.delete(key)
    else sizes.set(key, size)
  }

  const isDue = (): boolean => deleted > Math.max(deletedMin, live)

  async function compact(): Promise<void> {
    while (isDue()) {
      deleted = 0
      // A pass may only move the log into the last level. LevelDB compacts a table there only with one that overlaps
      // it, which the two deletions provide.
      for (const _ of [1, 2]) {
        await compactor.batch(
          allKeys.map(key => ({ type: 'del', key })),
          { keyEncoding: 'view' },
        )
        await compactor.compactRange(...allKeys, { keyEncoding: 'view' })
      }
    }
  }

  return {
    open: () => level.open(),
    iterator: encodings => ({
      async all() {
        const all = await level.iterator(encodings).all()
        for (const [key, { length }] of all) track(key, length)
        return all
      },
    }),
    async batch(operations, options) {
      await level.batch(operations, options)
      for (const each of operations) track(each.key, each.type === 'put' ? each.value.length : undefined)
      if (running !== undefined || !isDue()) return
      // If the disk has failed, the next write reports that.
      const end = (): void => {
        running = undefined
      }
      running = compact().then(end, end)
    },
    close: () => (running === undefined ? level.close() : running.then(() => level.close())),
  }
}
