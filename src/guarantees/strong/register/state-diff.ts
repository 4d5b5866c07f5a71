/**
 * The difference between two states of a register, as members send and save it. Its size depends on neither the size of
 * a map nor the number of writers.
 */

import { recordOf, valuesEqual } from '../../../codec/value'
import { type CasRow, type CasState, emptyCasState } from '../../../quorum/protocols/cas-state'
import { extended, LogTail, logOf, RowLog, recentIds, tailSince } from '../../row-log/row-log'
import {
  entryIn,
  fieldsOfEntries,
  isBytesOrLog,
  isSameEntry,
  type RegisterEntry,
  type RegisterValue,
} from './register-value'

type State = CasState<RegisterValue>

/** The entries of a register. A map or set is a log (a snapshot with patches), or a tail (only the last patches). */
export interface Entries {
  readonly [name: string]: RegisterEntry | LogTail
}

export const entriesFrom = (map: ReadonlyMap<string, Entries[string]>): Entries =>
  recordOf([...map.keys()], [...map.values()]) as Entries

/** `value` has the changed entries, and `rows` the changed operations. */
export interface StateDiff extends CasState<Entries> {
  readonly removed: readonly string[]
  /** True if `rows` replaces all operations, because the two states are on different branches. */
  readonly hasAllRows: boolean
}

/**
 * Returns the ids of recent versions of the logs in a value. A peer then needs to send only the patches after one of
 * them.
 */
export function idsIn(value: RegisterValue = {}): readonly number[] {
  return Object.values(value).flatMap(content => (content instanceof RowLog ? recentIds(content) : []))
}

/** Returns the shortest form of an entry for a store that has these versions. */
export function shortened(content: RegisterEntry, ids: readonly number[]): RegisterEntry | LogTail {
  return (content instanceof RowLog && tailSince(content, ids)) || content
}

/** Returns the entry that a short form stands for; undefined if `own` is not the log that it extends. */
export function completed(entry: RegisterEntry | LogTail, own: RegisterEntry | undefined): RegisterEntry | undefined {
  if (!(entry instanceof LogTail)) return entry
  return isBytesOrLog(own) ? extended(logOf(own), entry) : undefined
}

/** @param ids the versions of logs that the reader has, besides those in `before`. */
export function diffOf(before: State | undefined, after: State, ids: readonly number[] = []): StateDiff {
  const { value: old = {}, rows: oldRows } = before ?? emptyCasState<RegisterValue>()
  const { value, version, places, dropped } = after
  const names = Object.keys(value ?? {}).filter(name => !isSameEntry(entryIn(old, name), value?.[name]))
  const entries = names.map(name => {
    const from = entryIn(old, name)
    const to = value?.[name] as RegisterEntry
    if (!(to instanceof RowLog && isBytesOrLog(from))) return shortened(to, ids)
    // A state that was never agreed on may be replaced by another branch.
    const log = logOf(from)
    return tailSince(to, [log.last.id]) ?? shortened(to, recentIds(log))
  })
  const removed = Object.keys(old).filter(name => value === undefined || !Object.hasOwn(value, name))
  const rows = changedRows(oldRows, after)
  return {
    value: value && (recordOf(names, entries) as Entries),
    removed,
    version,
    places,
    dropped,
    rows: rows ?? after.rows,
    hasAllRows: rows === undefined,
  }
}

/** Returns the operations that are new or changed; undefined if adding them would leave some that `after` lacks. */
function changedRows(before: readonly CasRow[], { rows, dropped }: State): readonly CasRow[] | undefined {
  if (before === rows) return []
  const changed: CasRow[] = []
  const gone: CasRow[] = []
  let at = 0
  for (const row of rows) {
    while (at < before.length && (before[at] as CasRow).place < row.place) gone.push(before[at++] as CasRow)
    if (isSameRow(row, before[at])) at++
    else changed.push(row)
  }
  const writers = new Set(changed.map(({ writer }) => writer))
  const isReplaced = ({ place, writer }: CasRow): boolean => place <= dropped || writers.has(writer)
  return gone.every(isReplaced) && before.slice(at).every(isReplaced) ? changed : undefined
}

const isSameRow = (a: CasRow, b: CasRow | undefined): boolean =>
  a === b || (a.place === b?.place && valuesEqual({ ...a } as never, { ...b } as never))

/**
 * Applies differences in order. Returns undefined if one extends a log that is not there.
 *
 * @param logs the entries that tails extend, if `base` lacks them.
 */
export function withDiffs(
  base: State | undefined,
  diffs: readonly StateDiff[],
  logs: RegisterValue = {},
): State | undefined {
  const start = base ?? emptyCasState<RegisterValue>()
  const last = diffs.at(-1)
  if (last === undefined) return start
  const entries = new Map(Object.entries(start.value ?? {}))
  const added = new Map<string, CasRow>()
  let { rows } = start
  let isChanged = (start.value === undefined) !== (last.value === undefined)
  for (const diff of diffs) {
    for (const name of diff.removed) isChanged = entries.delete(name) || isChanged
    for (const [name, entry] of Object.entries(diff.value ?? {})) {
      const content = completed(entry, entries.get(name) ?? entryIn(logs, name))
      if (content === undefined) return undefined
      entries.set(name, content)
      isChanged = true
    }
    if (diff.hasAllRows) {
      added.clear()
      rows = []
    }
    for (const row of diff.rows) added.set(row.writer, row)
  }
  const { version, places, dropped } = last
  if (added.size > 0 || dropped !== start.dropped)
    rows = [...rows.filter(({ writer }) => !added.has(writer)), ...added.values()]
      .filter(({ place }) => place > dropped)
      .sort((a, b) => a.place - b.place)
  const value = isChanged ? last.value && entriesFrom(entries) : start.value
  return { value: value as RegisterValue | undefined, version, places, dropped, rows }
}

/** Returns true if two states are interchangeable, including their recorded operations. */
export function isSameState(a: CasState<RegisterValue>, b: CasState<RegisterValue>): boolean {
  if (a === b) return true
  return (
    a.places === b.places &&
    a.version === b.version &&
    a.rows.length === b.rows.length &&
    a.rows.every((row, at) => isSameRow(row, b.rows[at])) &&
    changedData(a.value, b.value).length === 0
  )
}

/** Returns the fields whose data or type description differs between two values of a register. */
export function changedData(before: RegisterValue = {}, after: RegisterValue = {}): readonly string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)])
  return fieldsOfEntries([...names].filter(name => !isSameEntry(entryIn(before, name), entryIn(after, name))))
}
