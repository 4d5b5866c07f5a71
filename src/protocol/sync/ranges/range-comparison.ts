/** Both sides of a range comparison, as pure functions. `ranges.ts` runs them over a connection. */

import type { Limits } from '../../../codec/format'
import { type AnyChamp, champDelete, champEntries, champOf, champSet } from '../../../core/collections/champ'
import { champUnder } from '../../../core/collections/champ-join'
import type { Scalar } from '../../../core/collections/key'
import { decode } from '../../../replica/encode'
import { type Delta, deltaOf } from '../../../replica/replica'
import type { AnyCrdt, State } from '../../../types/contract'
import { leafFieldsOf, leafId, nonEmptyLeaves, withLeafField } from '../core/leaf-fields'
import { type PastWriters, withPastWriters } from '../core/past-writers'
import type { Fingerprint, Range, RangeAsker } from '../core/transfer-state'
import {
  childrenOf,
  eachDifferentChild,
  type Fingerprinter,
  fingerprinterOf,
  formOf,
  listMax,
  printOf,
  samePrint,
} from './fingerprint'
import {
  type AnsweredRange,
  type AnswerWriter,
  answerWriter,
  decodeAnswer,
  decodeQuery,
  encodeQuery,
  type Listed,
  type QueriedRange,
  type UnknownRange,
} from './range-codec'

// The answering side. An answer depends only on a version and the query, so the caller must answer all queries of one
// comparison from the same version.

/** This many entries are sent directly, without a further comparison. */
const sendDirectlyMax = 4
/** An answer ends after the range that takes it over this size. */
const answerBytesMax = 32 * 1024

/**
 * Answers an encoded query. O(ranges) once the version's fingerprints are cached, see `warmFingerprints`.
 *
 * @throws DecodeError as `decode`.
 */
export function answerRanges<T extends AnyCrdt>(
  type: T,
  version: Delta<T>,
  ask: Uint8Array,
  limits: Limits = {},
): Uint8Array {
  const { isFirst, isNamed, ranges } = decodeQuery(type, ask, limits, version.state)
  const answer = answerWriter(type, printOf(type, version.state, isNamed), version.ahead, isNamed)
  if (isFirst) addUnasked(type, version.state, ranges, answer)
  let done = 0
  for (const range of ranges) {
    if (range.leaf === undefined) answer.add(range)
    else answerRange(range, range.leaf.get(version.state), answer)
    done++
    if (answer.size() > answerBytesMax) break
  }
  return answer.end(done)
}

/**
 * Lists the non-empty fields that the first query omits. The peer has another schema, or more fields than one query
 * holds.
 */
function addUnasked(
  type: AnyCrdt,
  state: unknown,
  ranges: readonly (QueriedRange | UnknownRange)[],
  answer: AnswerWriter,
): void {
  const asked = new Set(ranges.map(({ leaf }) => leaf && leafId(leaf)))
  for (const leaf of nonEmptyLeaves(type, state))
    if (!asked.has(leafId(leaf))) answer.add({ leaf, prefix: [], holds: { kind: 'want' } })
}

function answerRange({ leaf, prefix, holds }: QueriedRange, state: unknown, answer: AnswerWriter): void {
  const prints = fingerprinterOf(formOf(leaf.type, answer.isNamed))
  const add = (content: AnsweredRange['holds'], at = prefix): void => answer.add({ leaf, prefix: at, holds: content })
  if (!leaf.type.isKeyed) {
    const { length, 0: theirs } = holds.prints
    const isSame = state === leaf.type.bottom ? length === 0 : length === 1 && samePrint(prints.whole(state), theirs)
    if (!isSame) add({ kind: 'all', state })
    return
  }
  const node = champUnder(state as AnyChamp, prefix)
  if (holds.kind === 'children')
    eachDifferentChild(prints, node, prefix, holds, (under, child) => {
      if (child.size <= sendDirectlyMax) add({ kind: 'all', state: champOf(champEntries(child)) }, under)
      else add(child.size <= listMax ? { kind: 'want' } : childrenOf(prints, child, under.length), under)
    })
  // This replica has far more entries than the peer listed, so narrow down by subranges.
  else if (node.size > 2 * listMax) add(childrenOf(prints, node, prefix.length))
  else {
    const changes = compareEntries(prints, node, holds)
    if (changes.lacks.length + changes.state.size > 0) add(changes)
  }
}

function compareEntries({ entry }: Fingerprinter, node: AnyChamp, { prints }: Listed) {
  const nameOf = ({ low, high }: Fingerprint): string => `${low} ${high}`
  const lacks = new Map(prints.map((print, i) => [nameOf(print), i]))
  const extra = [...champEntries(node)].filter(([key, value]) => !lacks.delete(nameOf(entry(key, value))))
  return { kind: 'changes', lacks: [...lacks.values()], state: champOf(extra) } as const
}

// The querying side of a range comparison, as an immutable value.
//
// It sends fingerprints of ranges and narrows down those that differ, until it can rebuild the peer's version from its
// own. The exact difference in each direction is then an ordinary delta.
//
// Source: Meyer, "Range-Based Set Reconciliation" (SRDS 2023), with three differences. Ranges are hash prefixes,
// because both sides already have that tree. Only one side keeps state. Answers carry entries, so a removal follows
// from the causal context, not from absence.

/** The maximum number of ranges in one query. */
const rangesMax = 64
/** The comparison is abandoned after this many answers, because sending the whole state is then cheaper. */
const roundsMax = 64

export function rangeAsker<T extends AnyCrdt>(type: T, own: Delta<T>, isNamed = false): RangeAsker<T> {
  const pending = leafFieldsOf(type, isNamed ? own.state : type.bottom).map(leaf => ({ leaf, prefix: [] }))
  const state = own.state as State<T>
  return {
    type,
    own,
    isNamed,
    round: 0,
    pending,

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
  return encodeQuery(
    type,
    round === 0,
    pending.slice(0, rangesMax).map(range => ({ ...range, holds: fingerprintsIn(range, own.state, isNamed) })),
    isNamed,
  )
}

function fingerprintsIn({ leaf, prefix }: Range, state: unknown, isNamed: boolean): QueriedRange['holds'] {
  const prints = fingerprinterOf(formOf(leaf.type, isNamed))
  const content = leaf.get(state)
  if (!leaf.type.isKeyed) return { kind: 'list', prints: content === leaf.type.bottom ? [] : [prints.whole(content)] }
  const node = champUnder(content as AnyChamp, prefix)
  if (node.size > listMax) return childrenOf(prints, node, prefix.length)
  return { kind: 'list', prints: Array.from(champEntries(node), ([key, value]) => prints.entry(key, value)) }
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
  past?: PastWriters,
): RangeAsker<T> {
  const { type, isNamed } = asker
  const of = asker.head ?? withPastWriters(decode(type, head as Uint8Array, limits), past)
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
    const { leaf, prefix, holds } = range
    if (holds.kind === 'want') more.push({ leaf, prefix })
    else if (holds.kind === 'unknown') state = withLeafField(state, leaf, leaf.type.bottom)
    else if (leaf.type.isKeyed)
      state = withLeafField(state, leaf, withRange(asker, range, leaf.get(state) as AnyChamp, more))
    else if (holds.kind === 'all') state = withLeafField(state, leaf, holds.state)
  }
  const pending = [...more, ...asker.pending.slice(done)]
  return { ...asker, round, pending, head: { ...of, ahead }, print, state: state as State<T> }
}

/** Returns the peer's version. Undefined if the comparison is unfinished, or the result has the wrong fingerprint. */
export function reconciled<T extends AnyCrdt>(asker: RangeAsker<T>): Delta<T> | undefined {
  const { type, head, print, state, pending, isLost, isNamed } = asker
  if (isLost || pending.length > 0 || !head || !samePrint(printOf(type, state, isNamed), print)) return undefined
  return deltaOf<T>({ ...head, names: false, state })
}

/** Applies an answered range to the reconstructed map, and adds the subranges that still differ to `more`. */
function withRange(
  { own, isNamed }: RangeAsker<AnyCrdt>,
  { leaf, prefix, holds }: AnsweredRange,
  known: AnyChamp,
  more: Range[],
): AnyChamp {
  const node = champUnder(leaf.get(own.state) as AnyChamp, prefix)
  let map = known
  const remove = (entries: Iterable<readonly [Scalar, unknown] | undefined>): void => {
    for (const entry of entries) if (entry) map = champDelete(map, entry[0])
  }
  if (holds.kind === 'children')
    eachDifferentChild(fingerprinterOf(formOf(leaf.type, isNamed)), node, prefix, holds, (under, child, theirs) => {
      if (theirs) more.push({ leaf, prefix: under })
      else remove(champEntries(child))
    })
  else if ('state' in holds) {
    const listed = [...champEntries(node)]
    remove(holds.kind === 'all' ? listed : holds.lacks.map(at => listed[at]))
    for (const [key, value] of champEntries(holds.state as AnyChamp)) map = champSet(map, key, value)
  }
  return map
}
