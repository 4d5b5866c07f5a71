/** The messages with which the tabs of one storage share their last values (`tab-values.ts`). */

import { type Format, flag, listOf, number, optional, recordOf, text } from '../../protocol/wire/formats'
import { readEntries, writeEntries } from '../strong/register/codec'
import type { Entries } from '../strong/register/state-diff'

/** A value that a tab has, or has deleted. */
export interface Listed {
  readonly field: string
  readonly stamp: number
  readonly isDeleted: boolean
  /** True if it has subscribers in that tab. */
  readonly isWatched: boolean
}

interface Bodies {
  readonly list: { readonly user: string | undefined; readonly values: readonly Listed[] }
  /** `ids` are the versions of maps that the sender has. */
  readonly want: { readonly field: string; readonly ids: readonly number[] }
  /** It has no entries if the sender no longer has the value, or may not send it. */
  readonly value: {
    readonly user: string | undefined
    readonly field: string
    readonly stamp: number
    readonly entries: Entries | undefined
  }
}

export type TabMessage<Kind extends keyof Bodies = keyof Bodies> = {
  [Each in Kind]: { readonly to: 'live'; readonly kind: Each } & Bodies[Each]
}[Kind]

export function tabFormats(): { readonly [Kind in keyof Bodies]: Format<Bodies[Kind]> } {
  // An id may be longer than `text` allows.
  const user = optional<string>({ write: (to, id) => to.head.value(id), read: from => String(from.head.value()) })
  const field = text
  const entries = optional<Entries>({ write: writeEntries, read: from => readEntries(from, true) })
  return {
    list: recordOf({ user, values: listOf(recordOf({ field, stamp: number, isDeleted: flag, isWatched: flag })) }),
    want: recordOf({ field, ids: listOf(number) }),
    value: recordOf({ user, field, stamp: number, entries }),
  }
}
