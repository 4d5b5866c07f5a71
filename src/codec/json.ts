/** The writer and reader of canonical JSON. The reader makes the same checks as `byte-reader.ts`. */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  emptyContext,
  hasSeen,
  hasSeenAll,
} from '../clocks/causal-context'
import { compareDots, dotText, isCounter } from '../clocks/dot'
import { stampMax } from '../clocks/hlc'
import { isReplicaId, type ReplicaId, replicaIdForm } from '../clocks/replica-id'
import { isUint } from '../core/base/objects'
import type { Scalar } from '../core/collections/key'
import { checkValue } from './check-value'
import {
  type Ahead,
  checkKeyOrder,
  checkStamp,
  type DecodeCode,
  DecodeError,
  goneStamp,
  type Limits,
  type ReadDot,
  type Reader,
  sizeMaxDefault,
  type Writer,
} from './format'
import { isScalar, type Json } from './value'

// The JSON has the content of `byte-writer.ts` as nested arrays. A dot (write id) is a string such as `3@alice`, or
// `-3@alice` for a tombstone.

/** A writer of JSON. `done` returns the top-level array. */
export interface JsonWriter extends Writer {
  done(): readonly Json[]
}

export function jsonWriter(): JsonWriter {
  let out: Json[] = []
  const outer: Json[][] = []

  function begin(): void {
    outer.push(out)
    out = []
  }

  function end(): void {
    const inner = out
    out = outer.pop() as Json[]
    out.push(inner)
  }

  function nested(write: () => void): void {
    begin()
    write()
    end()
  }

  function dot(id: ReplicaId, counter: number, gone: boolean): void {
    out.push((gone ? '-' : '') + dotText({ id, counter }))
  }

  const push = (item: unknown): void => void out.push(item as Json)

  return {
    uint: push,
    after: (_, n) => push(n),
    stamp: push,
    id: push,
    dot,
    value: push,
    optional: value => void (value !== undefined && out.push(value as Json)),
    key: push,
    numbers: numbers => push([...numbers]),
    // JSON keeps halves of surrogate pairs as escapes.
    text: push,
    extension: () => push(true),
    gone: () => undefined,
    list: (items, write) => nested(() => items.forEach(write)),
    tuple: nested,
    beginList: begin,
    beginTuple: begin,
    end,
    dots(entries, stamped, write) {
      begin()
      for (const entry of entries) {
        begin()
        const isGone = entry.stamp === goneStamp
        dot(entry.id, entry.counter, isGone)
        if (!isGone) {
          if (stamped) out.push(entry.stamp)
          write(entry, this)
        }
        end()
      }
      end()
    },
    done: () => out,
  }
}

/** A reader of JSON. `end` rejects trailing items. */
export interface JsonReader extends Reader, Ahead {
  /** Sets the `seen` and `names` of the `Delta` being decoded. The dots in its state are checked against them. */
  expect(seen: CausalContext, names: boolean): void
  end(): void
}

const dotForm = /^(-?)([1-9][0-9]{0,15})@(.*)$/s

/** Makes a reader of the array that `jsonWriter` made. */
export function jsonReader(json: unknown, limits: Limits = {}): JsonReader {
  const sizeMax = limits.sizeMax ?? sizeMaxDefault

  let path = '$'
  let read = 0
  let at = 0
  let seen = emptyContext()
  let names = false
  let ahead: CollectedDots
  let items: readonly unknown[] = Array.isArray(json) ? json : refuse('an array', json)

  function refuse(expected: string, got: unknown, code: DecodeCode = 'malformed'): never {
    throw new DecodeError(code, path, expected, got)
  }

  function countNodes(count: number): void {
    read += count
    if (read > sizeMax) refuse(`at most ${sizeMax} nodes`, 'more', 'limit')
  }

  function next(): unknown {
    if (at >= items.length) reader.refuse('one more item', 'the end of the array', 'truncated')
    countNodes(1)
    return items[at++]
  }

  function end(): void {
    if (at < items.length) refuse(`an array of ${at} items`, items.length)
  }

  /** Reads a nested array, and rejects any items that `readItems` leaves unread. */
  function nested<Whole>(readItems: (length: number) => Whole): Whole {
    const inner = next()
    if (!Array.isArray(inner)) refuse('an array', inner)
    const outer = { path, items, at }
    path = `${path}[${at - 1}]`
    items = inner as unknown[]
    at = 0
    const whole = readItems(items.length)
    end()
    ;({ path, items, at } = outer)
    return whole
  }

  function uint(): number {
    const n = next()
    return isUint(n) ? (n as number) : refuse('a safe integer of at least 0', n)
  }

  function idOf(text: unknown): ReplicaId {
    return isReplicaId(text) ? text : refuse(replicaIdForm, text)
  }

  function stamp(): number {
    return checkStamp(reader, uint())
  }

  function dot(): ReadDot {
    const text = next()
    const parts = typeof text === 'string' ? dotForm.exec(text) : null
    const counter = Number(parts?.[2])
    if (parts === null || !isCounter(counter)) return refuse('a dot like "3@alice"', text)
    const id = idOf(parts[3])
    const gone = parts[1] === '-'
    if (hasSeen(seen, id, counter) ? gone && !names : !gone)
      refuse(gone ? 'a removed dot that was not seen' : 'a dot that was seen', text)
    if (gone) ahead = collectDot(ahead, id, counter)
    return { id, counter, gone }
  }

  function value(): unknown {
    const value = next()
    try {
      return checkValue(value, limits.depthMax)
    } catch {
      return refuse('a JSON value', value)
    }
  }

  function list<Item>(read: (index: number) => Item): Item[] {
    return nested(length => Array.from({ length }, (_, i) => read(i)))
  }

  const reader: JsonReader = {
    uint,
    after(last) {
      const n = uint()
      return n >= last ? n : refuse(`an integer of at least ${last}`, n)
    },
    refuse,
    end,
    expect(context, isNaming) {
      seen = context
      names = isNaming
    },
    stampMax: limits.stampMax ?? stampMax,
    ahead: () => contextOfDots(ahead),
    hasSeen: (id, counter) => hasSeen(seen, id, counter),
    stamp,
    id: () => idOf(next()),
    dot,
    value,
    optional: () => (at < items.length ? value() : undefined),
    extension: () => items[at] === true && next() === true,
    key(previous) {
      const key = next() as Scalar
      if (!isScalar(key) || Object.is(key, -0)) refuse('a scalar as key', key)
      return checkKeyOrder(reader, key, previous)
    },
    list,
    numbers: () => list(uint),
    text() {
      const text = next()
      if (typeof text !== 'string') return refuse('a string', text)
      if (text.length > sizeMax) return refuse(`a string of at most ${sizeMax} units`, text.length, 'limit')
      return text
    },
    gone(id, from, to) {
      ahead = collectDot(ahead, id, from, to)
    },
    unfold: elements => countNodes(8 * elements),
    hasSeenAll: (id, from, to) => hasSeenAll(seen, id, from, to),
    tuple: nested,
    dots(stamped, read) {
      let last: ReadDot | undefined
      return list(() =>
        nested(() => {
          const now = dot()
          if (last !== undefined && compareDots(last, now) >= 0) refuse('dots in ascending order', dotText(now))
          last = now
          return read(now.id, now.counter, now.gone ? goneStamp : stamped ? stamp() : 0)
        }),
      )
    },
  }
  return reader
}
