/**
 * Hinted handoff: the writes that a stand-in keeps for unreachable members, until they are delivered or expire.
 *
 * A hint belongs to a member's id, not its address. Hints are lost with their stand-in, and never count for a strict
 * quorum. The caller decides when to replay them.
 */
import { type Champ, champDelete, champEntries, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import type { QuorumAsk } from './quorum-ask'
import type { Versioning } from './versioning'

/** A write that a stand-in keeps for an unreachable member (hinted handoff). */
export interface Hint<V> {
  readonly target: string
  readonly key: string
  readonly versioned: V
  /** The expiry time in milliseconds, by the wall clock. */
  readonly expiresMs: number
}

/** The hints of a stand-in, one per target and key. */
export type Hints<V> = Champ<string, Champ<string, Hint<V>>>

/**
 * Returns an empty set of hints.
 *
 * @example
 * ```ts
 * import { noHints } from 'meldkit/quorum'
 *
 * noHints().size // => 0
 * ```
 */
export function noHints<V>(): Hints<V> {
  return emptyChamp()
}

/**
 * Returns the hint for a member and key, or `undefined`.
 *
 * @example
 * ```ts
 * import { hintOf, keepHint, noHints } from 'meldkit/quorum'
 *
 * const hints = keepHint(noHints<number>(), { target: 'c', key: 'door', versioned: 2, expiresMs: 900 }, Math.max)
 * hintOf(hints, 'c', 'door')?.versioned // => 2
 * ```
 */
export function hintOf<V>(hints: Hints<V>, target: string, key: string): Hint<V> | undefined {
  return champGet(hintsOfTarget(hints, target), key)
}

function hintsOfTarget<V>(hints: Hints<V>, target: string): Champ<string, Hint<V>> {
  return champGet(hints, target) ?? emptyChamp()
}

// Source: DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store" (SOSP 2007), section 4.6. We differ:
// hints for one member and key are merged, so the order of replay does not matter.
/**
 * Adds a hint, or merges it with the one for the same member and key. The later expiry wins. Returns `hints` itself if
 * nothing changes.
 *
 * @example
 * ```ts
 * import { hintOf, keepHint, noHints } from 'meldkit/quorum'
 *
 * const hint = (versioned: number) => ({ target: 'c', key: 'door', versioned, expiresMs: 900 })
 * const hints = keepHint(keepHint(noHints<number>(), hint(2), Math.max), hint(1), Math.max)
 * hintOf(hints, 'c', 'door')?.versioned // => 2
 * ```
 */
export function keepHint<V>(hints: Hints<V>, hint: Hint<V>, join: Versioning<V>): Hints<V> {
  const { target, key, versioned, expiresMs } = hint
  const kept = hintOf(hints, target, key)
  const withHint = (next: Hint<V>) => champSet(hints, target, champSet(hintsOfTarget(hints, target), key, next))
  if (kept === undefined) return withHint(hint)
  const joined = join(kept.versioned, versioned)
  if (joined === kept.versioned && expiresMs <= kept.expiresMs) return hints
  return withHint({ target, key, versioned: joined, expiresMs: Math.max(expiresMs, kept.expiresMs) })
}

/**
 * Removes a hint that its target has acknowledged durably. A newer hint for the same key remains.
 *
 * @param acknowledged The hint that was replayed.
 *
 * @example
 * ```ts
 * import { dropHint, keepHint, largerTag, noHints } from 'meldkit/quorum'
 *
 * const of = (seq: number) => ({ version: { seq, writer: 'app/1' }, value: seq })
 * const hint = (seq: number) => ({ target: 'c', key: 'door', versioned: of(seq), expiresMs: 900 })
 * const kept = keepHint(noHints<ReturnType<typeof of>>(), hint(2), largerTag)
 * dropHint(kept, hint(1), largerTag) === kept // => true
 * dropHint(kept, hint(2), largerTag).size // => 0
 * ```
 */
export function dropHint<V>(hints: Hints<V>, acknowledged: Hint<V>, join: Versioning<V>): Hints<V> {
  const { target, key, versioned } = acknowledged
  const kept = hintOf(hints, target, key)
  return kept !== undefined && join(versioned, kept.versioned) === versioned ? without(hints, target, key) : hints
}

/**
 * Removes the expired hints. Returns `hints` itself if there are none.
 *
 * @example
 * ```ts
 * import { expireHints, keepHint, noHints } from 'meldkit/quorum'
 *
 * const hints = keepHint(noHints<number>(), { target: 'c', key: 'door', versioned: 2, expiresMs: 900 }, Math.max)
 * expireHints(hints, 1000).size // => 0
 * ```
 */
export function expireHints<V>(hints: Hints<V>, wallMs: number): Hints<V> {
  let left = hints
  for (const [target, ofTarget] of champEntries(hints)) {
    for (const [key, { expiresMs }] of champEntries(ofTarget))
      if (expiresMs <= wallMs) left = without(left, target, key)
  }
  return left
}

/**
 * Removes all hints for a member that has left permanently. Its replacement gets its data by state transfer.
 *
 * @example
 * ```ts
 * import { forgetTarget, keepHint, noHints } from 'meldkit/quorum'
 *
 * const hints = keepHint(noHints<number>(), { target: 'c', key: 'door', versioned: 2, expiresMs: 900 }, Math.max)
 * forgetTarget(hints, 'c').size // => 0
 * ```
 */
export function forgetTarget<V>(hints: Hints<V>, target: string): Hints<V> {
  return champDelete(hints, target)
}

/**
 * Returns up to `max` unexpired hints for a member. Send each with {@link replayOf}, and call {@link dropHint} after a
 * durable acknowledgement.
 *
 * @example
 * ```ts
 * import { hintsFor, keepHint, largerTag, noHints, replayOf } from 'meldkit/quorum'
 *
 * const versioned = { version: { seq: 1, writer: 'app/1' }, value: 'open' }
 * const hint = { target: 'c', key: 'door', versioned, expiresMs: 900 }
 * const hints = keepHint(noHints<typeof versioned>(), hint, largerTag)
 * hintsFor(hints, 'c', 899, 10).map(hint => replayOf(hint, 3).epoch) // => [3]
 * hintsFor(hints, 'c', 900, 10) // => []
 * ```
 */
export function hintsFor<V>(hints: Hints<V>, target: string, wallMs: number, max: number): readonly Hint<V>[] {
  const due: Hint<V>[] = []
  for (const [, hint] of champEntries(hintsOfTarget(hints, target))) {
    if (due.length >= max) break
    if (hint.expiresMs > wallMs) due.push(hint)
  }
  return due
}

/**
 * Returns the write request that delivers a hint. Only its target accepts it, and it is safe to send twice.
 *
 * @example
 * ```ts
 * import { replayOf } from 'meldkit/quorum'
 *
 * replayOf({ target: 'c', key: 'door', versioned: 2, expiresMs: 900 }, 1).kind // => 'write'
 * ```
 */
export function replayOf<V>({ target, key, versioned }: Hint<V>, epoch: number): QuorumAsk<V> {
  return { kind: 'write', key, epoch, target, versioned }
}

function without<V>(hints: Hints<V>, target: string, key: string): Hints<V> {
  const left = champDelete(champGet(hints, target)!, key)
  return left.size === 0 ? champDelete(hints, target) : champSet(hints, target, left)
}
