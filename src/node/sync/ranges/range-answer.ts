/**
 * Answers range queries. An answer depends only on a version and the query.
 *
 * The caller must answer all queries of one comparison from the same version.
 */

import type { Limits } from '../../../codec/format'
import { type AnyChamp, champEntries, champOf } from '../../../core/collections/champ'
import { champUnder } from '../../../core/collections/champ-part'
import type { Scalar } from '../../../core/collections/key'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { type Place, placeId, placesOf } from '../leaf-fields'
import {
  type Children,
  childrenOf,
  eachChild,
  type Fingerprint,
  fingerprinterOf,
  formOf,
  listMax,
  printOf,
  samePrint,
} from './fingerprint'
import {
  type AnswerWriter,
  type AskedRange,
  answerWriter,
  decodeAsk,
  type Listed,
  type Prefix,
  type UnknownRange,
} from './range-codec'

/** This many entries are sent directly, without a further comparison. */
const tellMax = 4
/** An answer ends after the range that takes it over this size. */
const bytesMax = 32 * 1024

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
  const { isFirst, isNamed, ranges } = decodeAsk(type, ask, limits, version.state)
  const answer = answerWriter(type, printOf(type, version.state, isNamed), version.ahead, isNamed)
  if (isFirst) addUnasked(type, version.state, ranges, answer)
  let done = 0
  for (const range of ranges) {
    if (range.place === undefined) answer.add(range)
    else answerRange(range, range.place.get(version.state), answer)
    done++
    if (answer.size() > bytesMax) break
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
  ranges: readonly (AskedRange | UnknownRange)[],
  answer: AnswerWriter,
): void {
  const asked = new Set(ranges.map(({ place }) => place && placeId(place)))
  for (const place of placesOf(type, state))
    if (place.get(state) !== place.type.bottom && !asked.has(placeId(place)))
      answer.add({ place, prefix: [], holds: { kind: 'want' } })
}

function answerRange({ place, prefix, holds }: AskedRange, state: unknown, answer: AnswerWriter): void {
  const prints = fingerprinterOf(formOf(place.type, answer.isNamed))
  if (place.type.isKeyed !== true) {
    const mine = state === place.type.bottom ? [] : [prints.whole(state)]
    const isSame = mine.length === holds.prints.length && mine.every((print, i) => samePrint(print, holds.prints[i]))
    if (!isSame) answer.add({ place, prefix, holds: { kind: 'all', state } })
    return
  }
  const node = champUnder(state as AnyChamp, prefix)
  if (holds.kind === 'children') answerChildren(place, prefix, holds, node, answer)
  // This replica has far more entries than the peer listed, so narrow down by subranges.
  else if (node.size > 2 * listMax) answer.add({ place, prefix, holds: childrenOf(prints, node, prefix.length) })
  else answerList(place, prefix, holds, node, answer)
}

function answerChildren(place: Place, prefix: Prefix, holds: Children, node: AnyChamp, answer: AnswerWriter): void {
  const prints = fingerprinterOf(formOf(place.type, answer.isNamed))
  eachChild(node, prefix.length, holds, (digit, child, theirs) => {
    if (child.size === 0 ? theirs === undefined : samePrint(prints.node(child), theirs)) return
    const under = [...prefix, digit]
    if (child.size <= tellMax) answer.add({ place, prefix: under, holds: { kind: 'all', state: mapOf(child) } })
    else if (child.size <= listMax) answer.add({ place, prefix: under, holds: { kind: 'want' } })
    else answer.add({ place, prefix: under, holds: childrenOf(prints, child, under.length) })
  })
}

function answerList(place: Place, prefix: Prefix, { prints }: Listed, node: AnyChamp, answer: AnswerWriter): void {
  const { entry } = fingerprinterOf(formOf(place.type, answer.isNamed))
  const nameOf = ({ low, high }: Fingerprint): string => `${low} ${high}`
  const lacks = new Map(prints.map((print, i) => [nameOf(print), i]))
  const more: [Scalar, unknown][] = []
  for (const [key, value] of champEntries(node)) if (!lacks.delete(nameOf(entry(key, value)))) more.push([key, value])
  if (lacks.size === 0 && more.length === 0) return
  answer.add({ place, prefix, holds: { kind: 'changes', lacks: [...lacks.values()], state: champOf(more) } })
}

/** Rebuilds an inner trie node as a map of its own. */
function mapOf(node: AnyChamp): AnyChamp {
  return champOf(champEntries(node))
}
