/** A tab's copy of the list of rooms. It stands in for a list that cannot be written, and restores an evicted one. */

import { type Draft, type Listed, mayHaveUnsent, type Snapshot } from './room-list'

export interface ListCopy {
  /** The stored list, with the counts that this tab could not write. */
  snapshot: Snapshot
  /** Takes a version of the stored list, unless it is outdated. The revisions of a new list start anywhere. */
  readonly adopt: (snapshot: Snapshot, isNewList?: boolean) => void
  /** Remembers rooms that have a storage. A snapshot lacks those without unsent changes. */
  readonly remember: (keys: Iterable<string>) => void
  /** Uses a record that could not be written, until the stored one changes. Undefined ends that. */
  readonly assume: (key: string, listed: Listed | undefined) => void
  readonly forgetAssumed: () => void
  /** Adds what this tab knows to a new list. Rooms that had unsent changes are marked as open, so they are counted. */
  readonly restore: (draft: Draft) => void
}

export function newListCopy(changed: () => void): ListCopy {
  let stored: Snapshot = { revision: -1, rooms: new Map() }
  const assumed = new Map<string, Listed>()
  const known = new Set<string>()

  function update(): void {
    const rooms = [...new Map([...stored.rooms, ...assumed])].filter(([, listed]) => mayHaveUnsent(listed))
    copy.snapshot = { ...stored, rooms: new Map(rooms) }
    changed()
  }

  const copy: ListCopy = {
    snapshot: stored,
    adopt(snapshot, isNewList) {
      if (snapshot.revision <= stored.revision && !isNewList) return
      for (const key of assumed.keys())
        if (JSON.stringify(snapshot.rooms.get(key)) !== JSON.stringify(stored.rooms.get(key))) assumed.delete(key)
      stored = snapshot
      copy.remember(snapshot.rooms.keys())
      update()
    },
    remember(keys) {
      for (const key of keys) known.add(key)
    },
    assume(key, listed) {
      if (listed) assumed.set(key, listed)
      if (listed || assumed.delete(key)) update()
    },
    forgetAssumed() {
      assumed.clear()
      update()
    },
    restore({ rooms, userPaths }) {
      for (const key of known) if (!rooms.has(key)) rooms.set(key, { count: 0, isOpen: stored.rooms.has(key) })
      for (const path of stored.userPaths ?? []) userPaths.add(path)
    },
  }
  return copy
}
