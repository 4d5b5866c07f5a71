/**
 * The code of a store that syncs without an outbox: a server, or one of several equal peers. A store loads it on first use.
 */

import { areAble } from '../member-quorums'
import type { Rebasing } from '../rebase/rebase'
import type { SyncExtensions } from '../sync/extensions'
import { receiveAnyOrder } from '../sync/receive-early'
import { rejections } from '../sync/rejections'
import { compactClass } from './compaction'
import { followFirst, isApart, setApart } from './edition-handshake'
import { judge } from './judge'

export const peers = {
  isApart,
  setApart,
  followFirst,
  compactClass,
  rejections,
  receiveAnyOrder,
  judge,
  areAble,
} as const

/** The code of replicated data that is loaded on first use. */
export interface ReplicatedCode extends Pick<Rebasing, 'rebase'> {
  readonly sync: SyncExtensions
  readonly peers: () => typeof peers
}

export type Replicated = Rebasing & ReplicatedCode
