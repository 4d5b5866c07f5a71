/** A room as its server sees it. `local-room.ts` has one in this process, and `cluster/forward.ts` one in another. */

import type { Connection, ConnectionHandlers } from '../runtime/adapter'
import type { Permissions } from '../runtime/connections/handshake'
import type { Opened } from '../store/open'
import type { RoomFeeds } from './feeds/room-feeds'
import type { RoomFollowUps } from './follow-ups'
import type { Closable } from './registry'
import type { Loaded } from './saved-storage'

/** The bytes that one connection holds. */
export interface Holding {
  readonly connection: Admitted
  readonly input: number
  readonly output: number
}

/** The connection of a client that has been authorized. */
export interface Admitted extends Connection {
  readonly permissions: Permissions
  /** True for a store of `server.open`, in this process or another. No limits apply to it. */
  readonly isServer: boolean
  /** True if it must not create a deleted room again. */
  readonly keepsDeleted?: boolean
}

/** A room, in this process or in another. */
export interface Room extends Closable {
  /** Its store, if it is in this process. */
  readonly opened?: Opened | undefined
  /** Its name and generation (a suffix that changes with each deletion), unless it is in another process. */
  readonly identity?: string
  /** True if it was not opened, because it is deleted. */
  readonly isDeleted?: boolean
  /** True if it was not opened, because the memory budget is used up. */
  readonly lacksMemory?: boolean
  /** Set once it takes no more input from clients. */
  readonly draining?: Promise<void> | undefined
  /** Set while `rewrite` runs. */
  readonly rewriting?: Promise<void> | undefined
  readonly feeds?: RoomFeeds | undefined
  readonly followUps?: RoomFollowUps | undefined
  /** @param isOnlyEarlier is true if later changes may stay unsaved. A busy room or more purges then delay nothing. */
  readonly save: (isOnlyEarlier?: boolean) => Promise<boolean>
  /** Returns true if it has to be opened again: its store is closed, or its owner is unavailable. */
  readonly isGone: () => boolean
  /** Connects a client whose hello is still to come. Resolves to undefined if that has failed. */
  readonly connect: (connection: Admitted) => Promise<ConnectionHandlers | undefined>
  readonly holdings: () => readonly Holding[]
  /** Resolves to its records, with all changes that it has accepted before. */
  readonly read?: () => Promise<Loaded>
  /** Releases its storage for `work`, and then restarts on the new records. Its clients reconnect. */
  readonly rewrite?: (work: () => Promise<void>) => Promise<void>
}
