/**
 * The state of stores that share a storage, such as tabs. The *holder* has its lock, and the rest work in memory.
 * Connected stores of one storage are *siblings*.
 */

import type { CausalContext } from '../../clocks/causal-context'
import type { DataClass } from '../base/data-class'

export type Dots = { readonly [Of in DataClass]: CausalContext }

/** Each handshake with a sibling makes a new object. */
export interface Sibling {
  readonly isHolder: boolean
  readonly writers: readonly string[]
  /** A hash of its user, permissions and `onDemand` at that time. */
  readonly view: number
}

/** A new tab's wait for the holder's data (`outbox/tabs/first-copy.ts`). */
export interface FirstCopy {
  /** The holder, once it has connected and fits. */
  readonly donor: string | undefined
  readonly ticks: number
  /** A fingerprint of the progress, and the number of ticks that have found it. */
  readonly mark: string
  readonly silentTicks: number
}

export interface Tabs {
  /** The latest writer ids of this store. A name moves with the lock, so it does not identify the tab of a change. */
  readonly writers: readonly string[]
  readonly siblings: ReadonlyMap<string, Sibling>
  /** In the holder: the changes that it has reported to each sibling. */
  readonly reported: ReadonlyMap<string, Dots>
  /** In the holder: the ids of the filters that have subscribers in each sibling. */
  readonly filters?: ReadonlyMap<string, ReadonlySet<string>> | undefined
  /** In a waiting store: the changes on disk, by the reports of the latest holder. */
  readonly saved?: Dots
  /** In a waiting store: the changes that will be `due` when a running timer ends. */
  readonly dueNext?: Dots | undefined
  /** In a waiting store: the changes that a working holder has saved by now, even if it delayed its write. */
  readonly due?: Dots | undefined
  readonly firstCopy?: FirstCopy
  readonly isAskTimed?: boolean
  /** In a closing store: the changes that no server has, and that the connected holder has yet to write. */
  readonly awaited?: Dots | undefined
}

export interface WithTabs {
  tabs: Tabs
}

/** Returns the name of the sibling that has the lock. */
export const holderOf = ({ tabs }: WithTabs): string | undefined =>
  [...tabs.siblings].find(([, { isHolder }]) => isHolder)?.[0]
