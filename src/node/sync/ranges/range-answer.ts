/**
 * Answers range queries. An answer depends only on a version and the query.
 *
 * The caller must answer all queries of one comparison from the same version.
 */

import type { Limits } from '../../../codec/format'
import { type AnyChamp, champEntries, champOf } from '../../../core/collections/champ'
import { champUnder } from '../../../core/collections/champ-part'
import type { Delta } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { nonEmptyLeaves, placeId } from '../leaf-fields'
import {
  childrenOf,
  eachDifferentChild,
  type Fingerprint,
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
  type AskedRange,
  answerWriter,
  decodeAsk,
  type Listed,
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
  for (const place of nonEmptyLeaves(type, state))
    if (!asked.has(placeId(place))) answer.add({ place, prefix: [], holds: { kind: 'want' } })
}

function answerRange({ place, prefix, holds }: AskedRange, state: unknown, answer: AnswerWriter): void {
  const prints = fingerprinterOf(formOf(place.type, answer.isNamed))
  const add = (content: AnsweredRange['holds'], at = prefix): void => answer.add({ place, prefix: at, holds: content })
  if (!place.type.isKeyed) {
    const { length, 0: theirs } = holds.prints
    const isSame = state === place.type.bottom ? length === 0 : length === 1 && samePrint(prints.whole(state), theirs)
    if (!isSame) add({ kind: 'all', state })
    return
  }
  const node = champUnder(state as AnyChamp, prefix)
  if (holds.kind === 'children')
    eachDifferentChild(prints, node, prefix, holds, (under, child) => {
      if (child.size <= tellMax) add({ kind: 'all', state: champOf(champEntries(child)) }, under)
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
