/**
 * Lowers the stamps inside a state of any type, by replaying its `write` into its `read`.
 */

import type { DotWithStamp, Reader, Writer } from '../codec/format'
import { isPlainObject } from '../codec/value'
import { mapFields } from '../core/base/objects'
import { type CarriedField, isCarriedField, withCarried } from '../types/carried'
import type { AnyCrdt } from '../types/contract'
import { type DotFun, latestEntry, liveEntries } from '../types/dot-fun'
import { namedRecords } from '../types/named-fields'
import { movesType } from '../types/sequences/tree/tree-moves'
import { without } from '../types/settle/dot-stores'
import { isDotStore, mapParts } from '../types/settle/structure'
import { origin, rebuiltState } from './copies'
import type { Delta } from './replica'

/** No counter or length is this large, so an equal number is the stamp itself. It is a time in January 1970. */
const unmistakable = 0x10000000000

/** Returns the state of a change with `stamp` in place of every stamp above `limit`. */
export function restampedState(type: AnyCrdt, change: Delta<AnyCrdt>, limit: number, stamp: number): unknown {
  const lower = (old: number): number => (old > limit ? stamp : old)
  // A custom type may write the stamp of its change as a plain number.
  const inValue = <Value>(value: Value): Value => {
    if (value === change.stamp && change.stamp > unmistakable) return lower(change.stamp) as Value
    if (Array.isArray(value)) return value.map(inValue) as Value
    if (!isPlainObject(value)) return value
    return mapFields(value as object, inValue) as Value
  }
  // The deletion of a row has its stamp in `time`.
  const inEntry = <Entry extends DotWithStamp & { readonly time?: number }>(entry: Entry): Entry => {
    const { time = 0 } = entry
    if (entry.stamp > limit) return { ...entry, stamp }
    return time > limit ? { ...entry, time: stamp } : entry
  }
  /**
   * The fields of all structs, in writing order. Structs are written by name, to keep the fields of other schema
   * versions.
   */
  const fields: CarriedField[] = []
  let at = 0

  const write = (tape: Writer, state: unknown): void => {
    const writer: Writer = {
      ...tape,
      writeRecord: namedRecords(),
      stamp: old => tape.stamp(lower(old)),
      uint: n => tape.uint(inValue(n)),
      after: (last, n) => tape.after(last, inValue(n)),
      value: value => tape.value(inValue(value)),
      optional: value => tape.optional(inValue(value)),
      dots: (entries, stamped, each) => tape.dots(entries.map(inEntry), stamped, entry => each(entry, writer)),
      list: (items, each) =>
        tape.list(items, (item, i) => {
          if (isField(item)) fields.push(item)
          each(item, i)
        }),
    }
    type.write(writer, state)
  }
  const read = (reader: Reader): unknown => {
    reader.readRecord = (record: AnyCrdt) => {
      const state = [...(record.bottom as readonly unknown[])]
      const carried: CarriedField[] = []
      reader.list(() => {
        const field = fields[at++] as CarriedField
        // Skip the name and type that follow the first use of a field (see `types/named-fields.ts`).
        if (reader.uint() < 2) for (let i = 0; i < 2; i++) reader.value()
        const part: unknown = field.type.read(reader)
        if (isCarriedField(field)) carried.push(field.withState(part))
        else state[record.children.findIndex(([name]) => name === (field as CarriedField).name)] = part
      })
      return withCarried(record, state, carried)
    }
    return type.read(reader)
  }
  return rebuiltState({ ...type, write, read }, change.state, { origin })
}

/**
 * Returns the state of a change in which each restored value above `limit` has the stamp of the write that it replaces
 * in `held`.
 *
 * An undo restores a register's value under its old stamp. With a new one, it would win over writes that it had lost
 * to.
 */
export function withRestoredLowered(type: AnyCrdt, change: Delta<AnyCrdt>, held: unknown, limit: number): unknown {
  const isRestored = ({ stamp }: DotWithStamp): boolean => stamp > limit && stamp !== change.stamp
  const lower = (part: AnyCrdt, state: unknown, [old]: readonly unknown[]): unknown => {
    if (!isDotStore(part)) return mapParts(part, state, [old], lower)
    // The moves of a tree must outrank those that stay.
    if (part.tag === movesType.tag) return state
    const [entries, before] = [state as DotFun<unknown>, liveEntries(old as DotFun<unknown>)]
    const replaced = latestEntry(without(before, without(before, entries)))
    if (replaced === undefined || !entries.some(isRestored)) return state
    return entries.map(entry => (isRestored(entry) ? { ...entry, stamp: replaced.stamp } : entry))
  }
  return lower(type, change.state, [held])
}

function isField(item: unknown): item is CarriedField {
  return typeof (item as Partial<CarriedField> | null | undefined)?.type?.read === 'function'
}
