/** A backend of `quorumKv` and `buckets` in the memory of this process. */

import type { BucketBackend, BuiltInBackend } from '../backend'
import { systemPlatform } from './platform'

/**
 * Creates a backend for `quorumKv` or `buckets` that keeps its data in memory, for tests and examples.
 *
 * @example
 * ```ts
 * import { memoryBackend } from 'meldkit/quorum'
 *
 * const backend = memoryBackend()
 * await backend.compareAndSet('door', undefined, 'open') // => true
 * await backend.compareAndSet('door', undefined, 'shut') // => false
 * ```
 *
 * @see docs/quorums.md#backends
 */
export function memoryBackend<Backend extends BuiltInBackend = BuiltInBackend>(): Backend {
  const texts = new Map<string, string>()
  let generation: string | undefined

  function swap(key: string, expected: string | undefined, next: string | undefined): boolean {
    if (texts.get(key) !== expected) return false
    if (next === undefined) texts.delete(key)
    else texts.set(key, next)
    return true
  }

  const backend: BucketBackend = {
    get: async key => texts.get(key),
    compareAndSet: async (key, expected, next) => swap(key, expected, next),
    scanKeys: async prefix => ({ keys: [...texts.keys()].filter(key => key.startsWith(prefix)) }),
    async inspect(key, other) {
      // Some hosts forbid random numbers while a module loads, so the generation is chosen on first use.
      generation ??= systemPlatform.newId()
      const now = systemPlatform.now()
      return { text: texts.get(key), other: other === undefined ? undefined : texts.get(other), generation, now }
    },
    replace: async (key, expected, next, seenGeneration) => seenGeneration === generation && swap(key, expected, next),
  }
  return backend as BuiltInBackend as Backend
}
