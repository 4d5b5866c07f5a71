/**
 * Building blocks that describe the bytes of a message once, for both writing and reading.
 */

import { parseOperationId } from '../../core/base/outcome'
import { type BlobReader, type BlobWriter, readFlag, readText, writeText } from './blobs'
import type { AskName } from './node-message'

export function isSameAsk(a: AskName, b: AskName): boolean {
  return a.operation === b.operation && a.attempt === b.attempt && a.call === b.call
}

export function writeName(to: BlobWriter, { operation, attempt, call }: AskName): void {
  writeText(to, operation)
  to.head.uint(attempt)
  to.head.uint(call)
}

export function readName(from: BlobReader): AskName {
  const text = readText(from)
  let operation: AskName['operation']
  try {
    operation = parseOperationId(text)
  } catch {
    return from.head.refuse('an operation id', text)
  }
  return { operation, attempt: from.head.uint(), call: from.head.uint() }
}

/** Writes and reads one value. */
export interface Format<Value> {
  write(to: BlobWriter, value: Value): void
  read(from: BlobReader): Value
}

export const flag: Format<boolean> = { write: (to, value) => to.head.uint(Number(value)), read: readFlag }

export const number: Format<number> = { write: (to, value) => to.head.uint(value), read: from => from.head.uint() }

export const bytes: Format<Uint8Array> = { write: (to, value) => to.blob(value), read: from => from.blob() }

export const text: Format<string> = { write: writeText, read: readText }

export const oneOf = <Value>(values: readonly Value[]): Format<Value> => ({
  write: (to, value) => to.head.uint(values.indexOf(value)),
  read({ head }) {
    const at = head.uint()
    return values[at] ?? head.refuse(`a number below ${values.length}`, at)
  },
})

export const listOf = <Item>(item: Format<Item>): Format<readonly Item[]> => ({
  write: (to, items) => to.head.list(items, each => item.write(to, each)),
  read: from => from.head.list(() => item.read(from)),
})

export const texts: Format<readonly string[]> = /* @__PURE__ */ listOf(text)

export type Formats<Value> = { readonly [Name in keyof Value]: Format<Value[Name]> }

/** Writes the properties in the order of `formats`. */
export function recordOf<Value>(formats: Formats<Value>): Format<Value> {
  const names = Object.keys(formats) as (keyof Value)[]
  return {
    write(to, value) {
      for (const name of names) formats[name].write(to, value[name])
    },
    read(from) {
      const value = {} as Value
      for (const name of names) value[name] = formats[name].read(from)
      return value
    },
  }
}

export const optional = <Value>(format: Format<Value>): Format<Value | undefined> => ({
  write(to, value) {
    flag.write(to, value !== undefined)
    if (value !== undefined) format.write(to, value)
  },
  read: from => (readFlag(from) ? format.read(from) : undefined),
})

/** Writes `undefined` as a value that never occurs. */
export const orNone = <Value>(format: Format<Value>, none: Value): Format<Value | undefined> => ({
  write: (to, value) => format.write(to, value ?? none),
  read(from) {
    const value = format.read(from)
    return value === none ? undefined : value
  },
})
