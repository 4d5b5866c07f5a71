/** Writes and reads the records of calls, results and follow-ups. Each has a checksum. */

import { DecodeError } from '../../codec/decode-error'
import type { NodeStart } from '../../node/node-event'
import type { StepContext } from '../../node/part'
import { checked, opened } from '../../node/wire/blobs'
import type { Format } from '../../node/wire/formats'

const recordMark = 0x61637431

export const encodeRecord = <Value>(format: Format<Value>, value: Value): Uint8Array =>
  checked(recordMark, to => format.write(to, value))

export interface StoredRecord {
  readonly key: string
  readonly value: Uint8Array
}

/** A record, by the rest of its key. Its value is undefined if it is damaged. */
export type FoundRecord<Value> = readonly [name: string, value: Value | undefined, bytes: number]

/** Reads the records with a prefix, and reports the damaged ones. */
export function readRecords<Value>(
  context: StepContext,
  { records, damaged }: NodeStart,
  prefix: string,
  format: Format<Value>,
): readonly FoundRecord<Value>[] {
  const read = (bytes = new Uint8Array()): Value | undefined => {
    try {
      return opened(bytes, recordMark, format.read)
    } catch (error) {
      if (error instanceof DecodeError) return undefined
      throw error
    }
  }
  const keys = new Set([...records.keys(), ...damaged].filter(key => key.startsWith(prefix)))
  return Array.from(keys, key => {
    const bytes = records.get(key)
    const value = read(bytes as Uint8Array<ArrayBuffer> | undefined)
    if (value === undefined) context.damaged = [...context.damaged, key]
    return [key.slice(prefix.length), value, bytes?.length ?? 0]
  })
}
