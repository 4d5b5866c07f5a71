/**
 * Encodes and decodes one writer's deletions as columns of numbers.
 *
 * Most dots of a writer insert or delete, so the deletions fill the gaps between the known insertions. Only the dots
 * that do neither, because they changed something outside this sequence, are stored as skip counts.
 *
 * A *dot* is the id of an element or a write: its writer and a counter.
 */

import type { Runs } from '../../clocks/causal-context'
import { counterMax } from '../../clocks/dot'
import { findReplica, type ReplicaId } from '../../clocks/replica-id'
import { unzigzag, zigzag } from '../../codec/byte-format'
import type { Reader, Writer } from '../../codec/format'
import { packer } from '../../codec/pack'
import { type DeleteLog, type Deletion, deleteLogOf, deletionsOf, makeDeletion } from './delete-log'
import { runLengthMax } from './run'

/** From this many entries on, each column is compressed separately. An empty list announces that form. */
const separateColumnsMin = 32

/** Writes the entries of a log. `inserted` has the counters of the writer's elements in the tree. */
export function writeDeletions(writer: Writer, by: ReplicaId, deletions: readonly Deletion[], inserted: Runs): void {
  const only = deletions[0] as Deletion
  if (deletions.length > 1 || only.id !== by || inserted.length > 0) {
    writeColumns(writer, by, deletions, inserted)
    return
  }
  // One entry that deletes the writer's own elements, as in most deltas.
  writer.beginList(0)
  writer.end()
  writer.numbers([only.counter - 1, headOf(only), zigzag(only.from - only.counter)], packer)
}

function writeColumns(writer: Writer, by: ReplicaId, deletions: readonly Deletion[], inserted: Runs): void {
  const count = deletions.length
  const others = otherIds(by, deletions)
  writer.beginList(others.length)
  for (let i = 0; i < others.length; i++) writer.id(others[i] as ReplicaId)
  writer.end()
  const width = others.length === 0 ? 3 : 4
  const gaps: GapWalk = { runs: inserted, run: 0, at: 1 }
  /** Positions are relative to the previous entry that deleted elements of the same writer. */
  const starts = new Array<number | undefined>(others.length + 1)
  const numbers = new Array<number>(width * count)
  for (let i = 0; i < count; i++) {
    const deletion = deletions[i] as Deletion
    const { counter, id, from } = deletion
    const writerIndex = id === by ? 0 : findReplica(others, id) + 1
    numbers[i] = skippedBefore(gaps, counter, deletion.dots)
    numbers[count + i] = headOf(deletion)
    numbers[2 * count + i] = zigzag(from - (starts[writerIndex] ?? (writerIndex === 0 ? counter : 0)))
    if (width === 4) numbers[3 * count + i] = writerIndex
    starts[writerIndex] = from
  }
  writer.numbers(count < separateColumnsMin ? numbers : [], packer)
  for (let i = 0; count >= separateColumnsMin && i < width; i++)
    writer.numbers(numbers.slice(i * count, (i + 1) * count), packer)
}

/** Encodes the length and the shape of an entry: one range (0), or single elements upwards (1) or downwards (2). */
function headOf({ dots, length, step }: Deletion): number {
  return 3 * (length - 1) + (dots === 1 ? 0 : step === 1 ? 1 : 2)
}

function otherIds(by: ReplicaId, deletions: readonly Deletion[]): ReplicaId[] {
  const ids: ReplicaId[] = []
  for (let i = 0; i < deletions.length; i++) {
    const { id } = deletions[i] as Deletion
    if (id !== by) ids.push(id)
  }
  return ids.length < 2 ? ids : [...new Set(ids)].sort()
}

/** Reads and validates a log. */
export function readDeletions(reader: Reader, by: ReplicaId, inserted: Runs): DeleteLog {
  const others: ReplicaId[] = reader.list(() => reader.id())
  const width = others.length === 0 ? 3 : 4
  const numbers = readColumns(reader, width)
  const count = numbers.length / width
  const gaps: GapWalk = { runs: inserted, run: 0, at: 1 }
  const starts = new Array<number | undefined>(others.length + 1)
  const deletions: Deletion[] = []
  for (let i = 0; i < count; i++) {
    const skip = numbers[i] as number
    const head = numbers[count + i] as number
    const writerIndex = width === 3 ? 0 : (numbers[3 * count + i] as number)
    const id = writerIndex === 0 ? by : others[writerIndex - 1]
    const length = Math.floor(head / 3) + 1
    const shape = head % 3
    const dots = shape === 0 ? 1 : length
    const counter = dotAfter(gaps, skip, dots)
    if (id === undefined || counter === undefined) return reader.refuse('a deletion by dots that insert nothing', skip)
    const from = (starts[writerIndex] ?? (writerIndex === 0 ? counter : 0)) + unzigzag(numbers[2 * count + i] as number)
    const isValid =
      counter + dots - 1 <= counterMax &&
      from >= 1 &&
      length <= runLengthMax &&
      from + length - 1 <= counterMax &&
      (shape === 0 || length > 1)
    if (!isValid) reader.refuse('a deletion of elements within bounds', [counter, from, length])
    if (!reader.hasSeenAll(by, counter, counter + dots - 1)) reader.refuse('deletions that were seen', counter)
    starts[writerIndex] = from
    deletions.push(makeDeletion(counter, dots, id, from, length, shape === 2 ? -1 : 1))
  }
  for (let i = 0; i < others.length; i++) {
    const id = others[i] as ReplicaId
    if (id === by || (i > 0 && (others[i - 1] as ReplicaId) >= id)) reader.refuse('other ids in ascending order', id)
    if (starts[i + 1] === undefined) reader.refuse('only ids that are used', others.length, 'non-canonical')
  }
  const log = deleteLogOf(deletions)
  if (count > 1 && !areMaximal(deletions, log))
    reader.refuse('deletion entries of maximal length', count, 'non-canonical')
  return log
}

function areMaximal(deletions: readonly Deletion[], log: DeleteLog): boolean {
  return deletionsOf(log).every((entry, i) => entry.dots === deletions[i]?.dots)
}

/** Returns all columns concatenated, whichever of the two forms they were stored in. */
function readColumns(reader: Reader, width: number): readonly number[] {
  let all = reader.numbers(packer)
  let count = all.length / width
  if (count > 0) {
    if (!Number.isInteger(count) || count >= separateColumnsMin)
      reader.refuse('one column of few deletions', all.length)
    return all
  }
  for (let i = 0; i < width; i++) {
    const column = reader.numbers(packer)
    count ||= column.length
    if (count < separateColumnsMin || column.length !== count) reader.refuse('columns of one length', count)
    all = all.concat(column)
  }
  return all
}

/**
 * A position among the dots that are not in `runs`, the ranges of dots that inserted elements. Forged dots that both
 * insert and delete may not be read back.
 */
interface GapWalk {
  readonly runs: Runs
  /** The index of the next range in `runs`. */
  run: number
  at: number
}

/** Moves past the runs that begin at the position or before it. Returns where the next one begins, if there is one. */
function passRuns(walk: GapWalk): number | undefined {
  const { runs } = walk
  for (; walk.run < runs.length; walk.run += 2) {
    if ((runs[walk.run] as number) > walk.at) return runs[walk.run]
    walk.at = Math.max(walk.at, (runs[walk.run + 1] as number) + 1)
  }
  return undefined
}

/** Returns how many dots that insert nothing lie between the previous entry and this one. */
function skippedBefore(walk: GapWalk, counter: number, dots: number): number {
  let skip = 0
  for (let next = passRuns(walk); next !== undefined && next < counter; next = passRuns(walk)) {
    skip += next - walk.at
    walk.at = next
  }
  skip += counter - walk.at
  walk.at = counter + dots
  return skip
}

/** Returns the first dot of the next entry, or undefined if the entry would overlap inserted dots. */
function dotAfter(walk: GapWalk, skip: number, dots: number): number | undefined {
  let rest = skip
  let next = passRuns(walk)
  for (; next !== undefined && next - walk.at <= rest; next = passRuns(walk)) {
    rest -= next - walk.at
    walk.at = next
  }
  const counter = walk.at + rest
  walk.at = counter + dots
  return next !== undefined && walk.at > next ? undefined : counter
}
