/**
 * Encodes states as canonical JSON: the content of `byte-writer.ts` as readable nested arrays.
 *
 * A dot (write id) is a string such as `3@alice`, or `-3@alice` for a tombstone.
 */
import { dotText } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { goneStamp, type Writer } from './format'
import type { Json } from './value'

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
