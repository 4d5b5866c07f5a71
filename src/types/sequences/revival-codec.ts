/**
 * Encodes revivals, the records of undone deletions (see `revival.ts`).
 *
 * The ranges come first, each with its revocations (one record for each undo) unless they repeat those of the previous
 * range. All content follows in one piece.
 */

import { compareDots, counterMax, type Dot } from '../../clocks/dot'
import type { Reader, Writer } from '../../codec/format'
import { sameItems } from './arrays'
import { type ContentKind, writeTuples } from './content'
import { dotsOfPieces } from './dots'
import {
  joinRevivals,
  lastOf,
  openRevocation,
  type Revival,
  type Revivals,
  type Revocation,
  sameRevivals,
  sameRevocation,
} from './revival'
import { revive, updateVisibility, withoutRevivedContent } from './revive'
import type { Content } from './span'
import { type SequenceState, stateWith } from './state'

const flags = { lost: 1, repeats: 2 } as const

/** Writes at least one revival. */
export function writeRevivals<C extends Content>(writer: Writer, revivals: Revivals<C>, kind: ContentKind<C>): void {
  const rows = <Row extends Dot>(all: readonly Row[], write: (row: Row, i: number) => void): void =>
    writeTuples(writer, all, (row, i) => {
      writer.id(row.id)
      write(row, i)
    })
  rows(revivals, ({ id, counter, length, revocations, isLost }, i) => {
    const before = revivals[i - 1]
    const repeats = sameItems(revocations, before?.revocations ?? [], sameRevocation)
    writer.after(before?.id === id ? lastOf(before) : 0, counter)
    writer.uint(length)
    writer.uint((isLost ? flags.lost : 0) + (repeats ? flags.repeats : 0))
    if (repeats) return
    rows(revocations, ({ counter, by, first, last, isEnded, awaited }) => {
      writer.uint(counter)
      writer.id(by)
      writer.uint(first)
      writer.after(first, last)
      writer.uint(Number(isEnded))
      rows(awaited, dot => writer.uint(dot.counter))
    })
  })
  const contents = revivals.flatMap(({ content, revocations }) => [content, ...revocations.map(({ child }) => child)])
  kind.write(writer, kind.join(contents.filter(content => content !== null)))
}

/** Reads and validates revivals, and applies them to the rest of the state. */
export function readRevivals<C extends Content>(
  reader: Reader,
  state: SequenceState<C>,
  kind: ContentKind<C>,
): SequenceState<C> {
  let before: Revival<C> | undefined
  let total = 0
  const ranges = readRows(reader, id => {
    const end = before?.id === id ? lastOf(before) : 0
    const counter = reader.after(end)
    const length = reader.uint()
    const mode = reader.uint()
    const previous = before?.revocations ?? []
    const repeats = mode >= flags.repeats
    const revocations = repeats ? previous : readRows(reader, id => readRevocation<C>(reader, id))
    // Repeated revocations take no bytes, so they are counted against the decoder's size limit here.
    reader.unfold(revocations.reduce((sum, { awaited }) => sum + 1 + awaited.length, 0))
    const open = revocations.filter(({ isEnded }) => !isEnded).length
    const isLost = mode % 2 === flags.lost
    const most = kind.rules !== null && open > 0 ? 1 : counterMax - counter + 1
    if (counter <= end || length < 1 || length > most) reader.refuse('revived ranges within bounds', [counter, length])
    const hasRecords = isLost || revocations.length > 0
    if (mode > 3 || !hasRecords || repeats !== sameItems(revocations, previous, sameRevocation))
      reader.refuse('the flags of a revival', mode)
    total += kind.rules === null && open > 0 ? length : open
    before = { id, counter, length, revocations, isLost, content: null }
    return before
  })
  const all = kind.read(reader, total)
  let at = 0
  const take = (length: number): C => {
    at += length
    return all.slice(at - length, at) as C
  }
  const revivals = ranges.map(range =>
    kind.rules === null
      ? { ...range, content: openRevocation(range) ? take(range.length) : null }
      : { ...range, revocations: range.revocations.map(each => (each.isEnded ? each : { ...each, child: take(1) })) },
  )
  const written = stateWith(state, revivals)
  const isCanonical =
    revivals.length > 0 &&
    sameRevivals(joinRevivals([], revivals, state.floor), revivals) &&
    withoutRevivedContent(written) === written &&
    revive(written, revivals, dotsOfPieces(revivals.filter(revival => !openRevocation(revival)))) === written
  if (!isCanonical) reader.refuse('revivals in their shortest form', revivals.length, 'non-canonical')
  return updateVisibility(written, revivals, dotsOfPieces(revivals))
}

function readRevocation<C>(reader: Reader, id: Dot['id']): Revocation<C> {
  const counter = reader.uint()
  const by = reader.id()
  const first = reader.uint()
  const last = reader.after(first)
  const ended = reader.uint()
  if (last < first || last > (first === 0 ? 0 : counterMax) || ended > 1)
    reader.refuse('a revocation within bounds', [first, last, ended])
  const awaited = readRows(reader, id => ({ id, counter: reader.uint() }))
  return { id, counter, by, first, last, awaited, isEnded: ended === 1, child: null }
}

function readRows<Row extends Dot>(reader: Reader, read: (id: Dot['id']) => Row): Row[] {
  let last: Row | undefined
  return reader.list(() => {
    const row = reader.tuple(() => read(reader.id()))
    if (row.counter < 1 || row.counter > counterMax || (last !== undefined && compareDots(last, row) >= 0))
      reader.refuse('dots in ascending order', row.counter)
    last = row
    return row
  })
}
