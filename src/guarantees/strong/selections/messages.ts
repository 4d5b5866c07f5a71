/** The messages of `part.ts`. */

import { send } from '../../../protocol/kernel/effects'
import type { StepContext } from '../../../protocol/kernel/part'
import { type Format, listOf, number, optional, recordOf, text } from '../../../protocol/wire/formats'
import type { MessageCodec } from '../../../protocol/wire/node-message'
import { readChoice } from '../../membership/operations'
import { selectionsPart } from '../register/register-value'
import type { BucketHashes, Differences } from './compared-rows'

interface Names {
  readonly names: readonly string[]
}

/** A client's version of a selection in the register `key`. */
interface HeldVersion {
  readonly key: string
  readonly name: string
  readonly id: number
}

/** The last three kinds need handshake level 6. */
interface Bodies {
  /** These two have ids of filters. */
  readonly watch: Names
  readonly unwatch: Names
  /** The selections to read again. */
  readonly changed: Names
  /** The maps whose read rules apply to the receiver. */
  readonly ruled: Names
  /** Replaces `ruled` if only the permissions are new, and not the connection. */
  readonly renewed: Names
  /** The maps that are a parent or have one. The receiver reads them together. */
  readonly related: Names
  /** Asks for the rows in a version that the member does not know. `layout` is the hash of the member's layout. */
  readonly compare: HeldVersion & BucketHashes & { readonly layout: number }
  /** Answers `compare`. Without `differences`, the client needs all rows. */
  readonly held: HeldVersion & { readonly salt: number; readonly differences: Differences | undefined }
}

export type SelectionMessage<Kind extends keyof Bodies = keyof Bodies> = {
  [Each in Kind]: { readonly to: typeof selectionsPart; readonly kind: Each } & Bodies[Each]
}[Kind]

export function sendSelection(
  context: StepContext,
  peer: string,
  kind: Exclude<keyof Bodies, 'compare' | 'held'>,
  names: readonly string[],
): void {
  send<SelectionMessage>(context, peer, { to: selectionsPart, kind, names })
}

/** Filters and keys may be longer than `text` allows. */
const longText: Format<string> = {
  write: (to, value) => to.head.value(value),
  read({ head }) {
    const value = head.value()
    return typeof value === 'string' ? value : head.refuse('a text', value)
  },
}

function makeCodec(): MessageCodec<SelectionMessage> {
  const names = recordOf<Names>({ names: listOf(longText) })
  const about = { key: text, name: text, id: number, salt: number }
  const rows = listOf(recordOf({ key: longText, hash: number }))
  const formats: { readonly [Kind in keyof Bodies]: Format<Bodies[Kind]> } = {
    watch: names,
    unwatch: names,
    changed: names,
    ruled: names,
    renewed: names,
    related: names,
    compare: recordOf({ ...about, layout: number, hashes: listOf(number) }),
    held: recordOf({ ...about, differences: optional(recordOf<Differences>({ buckets: listOf(number), rows })) }),
  }
  const kinds = Object.keys(formats) as (keyof Bodies)[]
  return {
    write(to, message) {
      to.head.uint(kinds.indexOf(message.kind))
      formats[message.kind].write(to, message as never)
    },
    read(from) {
      const kind = readChoice(from, kinds, 'a kind of message', 'upgrade')
      return { to: selectionsPart, kind, ...formats[kind].read(from) } as SelectionMessage
    },
  }
}

export const selectionCodec: MessageCodec<SelectionMessage> = /* @__PURE__ */ makeCodec()
