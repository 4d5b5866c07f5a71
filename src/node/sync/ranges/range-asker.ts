/**
 * The querying side of a range comparison, as an immutable value.
 *
 * It sends fingerprints of ranges and narrows down those that differ, until it can rebuild the peer's version from its
 * own. The exact difference in each direction is then an ordinary delta.
 *
 * Source: Meyer, "Range-Based Set Reconciliation" (SRDS 2023), with three differences. Ranges are hash prefixes,
 * because both sides already have that tree. Only one side keeps state. Answers carry entries, so a removal follows
 * from the causal context, not from absence.
 */

import { type CausalContext, emptyContext } from '../../../clocks/causal-context'
import type { Limits } from '../../../codec/format'
import { type AnyChamp, champEach, champEntries, champUpdate } from '../../../core/collections/champ'
import { champUnder } from '../../../core/collections/champ-part'
import type { Scalar } from '../../../core/collections/key'
import { decode } from '../../../replica/encode'
import { type Delta, makeDelta } from '../../../replica/replica'
import type { AnyCrdt, State } from '../../../types/contract'
import { type Place, placesOf, withPlace } from '../leaf-fields'
import {
  childrenOf,
  eachChild,
  type Fingerprint,
  fingerprinterOf,
  formOf,
  listMax,
  printOf,
  samePrint,
} from './fingerprint'
import { type AnsweredRange, type AskedRange, decodeAnswer, encodeAsk, type Prefix } from './range-codec'

/** The maximum number of ranges in one query. */
const rangesMax = 64
/** The comparison is abandoned after this many answers, because sending the whole state is then cheaper. */
const roundsMax = 64

/** The progress of a comparison. */
export interface RangeAsker<T extends AnyCrdt> {
  readonly type: T
  /** The version that is compared; changes made meanwhile do not matter. */
  readonly own: Delta<T>
  /** True if the peer reads struct fields by name, so that schema versions do not matter. */
  readonly isNamed: boolean
  /** The number of answers received. */
  readonly round: number
  /** The ranges still to compare, in order. */
  readonly pending: readonly Range[]
  /** The causal context of the peer's version. */
  readonly head: Delta<T> | undefined
  readonly ahead: CausalContext
  /** The fingerprint of the peer's whole state. */
  readonly print: Fingerprint | undefined
  /** The peer's state as reconstructed so far: ours, with the differences found. */
  readonly state: State<T>
  /** True if the comparison failed: the peer answered from another version, or too much differs. */
  readonly isLost: boolean
}

interface Range {
  readonly place: Place
  readonly prefix: Prefix
}

export function rangeAsker<T extends AnyCrdt>(type: T, own: Delta<T>, isNamed = false): RangeAsker<T> {
  const pending = placesOf(type, isNamed ? own.state : type.bottom).map(place => ({ place, prefix: [] }))
  const state = own.state as State<T>
  return {
    type,
    own,
    isNamed,
    round: 0,
    pending,
    head: undefined,
    ahead: emptyContext(),
    print: undefined,
    state,
    isLost: false,
  }
}

/** Returns true if another query is needed. */
export function isAsking({ pending, head, isLost }: RangeAsker<AnyCrdt>): boolean {
  return !isLost && (pending.length > 0 || head === undefined)
}

/** Encodes the current query, deterministically. O(ranges) once the fingerprints of `own` are cached. */
export function askRanges<T extends AnyCrdt>({ type, own, isNamed, round, pending }: RangeAsker<T>): Uint8Array {
  return encodeAsk(
    type,
    round === 0,
    pending.slice(0, rangesMax).map(range => held(range, own.state, isNamed)),
    isNamed,
  )
}

function held({ place, prefix }: Range, state: unknown, isNamed: boolean): AskedRange {
  const prints = fingerprinterOf(formOf(place.type, isNamed))
  const part = place.get(state)
  if (place.type.isKeyed !== true)
    return { place, prefix, holds: { kind: 'list', prints: part === place.type.bottom ? [] : [prints.whole(part)] } }
  const node = champUnder(part as AnyChamp, prefix)
  if (node.size > listMax) return { place, prefix, holds: childrenOf(prints, node, prefix.length) }
  const listed = Array.from(champEntries(node), ([key, value]) => prints.entry(key, value))
  return { place, prefix, holds: { kind: 'list', prints: listed } }
}

/**
 * Applies the answer to the last query. The first answer comes with the peer's causal context (`head`).
 *
 * @throws DecodeError as `decode`, and nothing was applied.
 */
export function withAnswer<T extends AnyCrdt>(
  asker: RangeAsker<T>,
  answer: Uint8Array,
  head: Uint8Array | undefined,
  limits: Limits = {},
): RangeAsker<T> {
  const { type, own, isNamed } = asker
  const of = asker.head ?? decode(type, head as Uint8Array, limits)
  const { print, ahead, done, ranges } = decodeAnswer(type, answer, of.seen, limits, isNamed)
  const round = asker.round + 1
  const isLost =
    (asker.print !== undefined && !samePrint(asker.print, print)) ||
    (done === 0 && asker.pending.length > 0) ||
    round > roundsMax
  if (isLost) return { ...asker, isLost }
  let state: unknown = asker.state
  const more: Range[] = []
  for (const range of ranges) {
    const { place, prefix } = range
    const part = place.get(state)
    const next =
      place.type.isKeyed === true
        ? learnKeyed(range, part as AnyChamp, place.get(own.state) as AnyChamp, more, isNamed)
        : learnWhole(range, part)
    state = withPlace(state, place, next)
    if (range.holds.kind === 'want') more.push({ place, prefix })
  }
  const pending = [...more, ...asker.pending.slice(done)]
  return { type, own, isNamed, round, pending, head: of, ahead, print, state: state as State<T>, isLost }
}

/** Returns the peer's version. Undefined if the comparison is unfinished, or the result has the wrong fingerprint. */
export function reconciled<T extends AnyCrdt>(asker: RangeAsker<T>): Delta<T> | undefined {
  const { type, head, ahead, print, state } = asker
  if (asker.isLost || isAsking(asker) || head === undefined || print === undefined) return undefined
  if (!samePrint(printOf(type, state, asker.isNamed), print)) return undefined
  return makeDelta<T>(false, head.seen, ahead, head.chains, head.stamp, state)
}

function learnWhole({ place, holds }: AnsweredRange, part: unknown): unknown {
  return holds.kind === 'unknown' ? place.type.bottom : holds.kind === 'all' ? holds.state : part
}

/**
 * Applies one answered range to the reconstructed map, and adds subranges that differ to `more`. `own` is the local
 * map.
 */
function learnKeyed(
  { place, prefix, holds }: AnsweredRange,
  known: AnyChamp,
  own: AnyChamp,
  more: Range[],
  isNamed: boolean,
): AnyChamp {
  const node = champUnder(own, prefix)
  switch (holds.kind) {
    case 'want':
      return known
    case 'unknown':
      return place.type.bottom as AnyChamp
    case 'all':
      return withEntries(without(known, node), holds.state as AnyChamp)
    case 'changes': {
      const listed = [...champEntries(node)]
      const lacks = holds.lacks.reduce((map, at) => withoutKey(map, listed[at]?.[0]), known)
      return withEntries(lacks, holds.state as AnyChamp)
    }
    case 'children': {
      const prints = fingerprinterOf(formOf(place.type, isNamed))
      let left = known
      eachChild(node, prefix.length, holds, (digit, child, theirs) => {
        if (theirs === undefined) left = without(left, child)
        else if (child.size === 0 || !samePrint(prints.node(child), theirs))
          more.push({ place, prefix: [...prefix, digit] })
      })
      return left
    }
  }
}

function without(map: AnyChamp, node: AnyChamp): AnyChamp {
  let left = map
  champEach(node, (_, key) => {
    left = withoutKey(left, key)
  })
  return left
}

function withoutKey(map: AnyChamp, key: Scalar | undefined): AnyChamp {
  return key === undefined ? map : champUpdate(map, key, () => undefined)
}

function withEntries(map: AnyChamp, entries: AnyChamp): AnyChamp {
  let next = map
  champEach(entries, (value, key) => {
    next = champUpdate(next, key, () => value)
  })
  return next
}
