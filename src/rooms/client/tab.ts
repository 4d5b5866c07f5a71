/**
 * Coordinates this tab with the user's other tabs: it joins them, edits the list of rooms, and takes part in a
 * sign-out.
 *
 * A tab holds a shared lock while it may write. It agrees to a sign-out by pausing its stores and releasing that lock,
 * so a closed or crashed tab agrees too. It then rejoins, which waits until the sign-out is decided.
 *
 * A sign-out deletes nothing while a tab holds the lock. If that tab finds no list, the browser has evicted it.
 */

import { forgetTabId } from '../../adapters/storage/tab-id'
import { InvariantError } from '../../core/base/error'
import { exclusively, finishSignOuts, joinMs, signOutMs, type TabMessage } from './erase'
import { type Group, newGroup } from './group'
import { type Host, nothing, randomName } from './host'
import { type ListCopy, newListCopy } from './list-copy'
import { type Draft, type Edited, editList, enqueue, type Head, isFull, type Snapshot } from './room-list'

/** The callbacks from a tab to the rest of its client. */
export interface TabEvents {
  /** The snapshot has changed. */
  readonly changed: () => void
  /** This tab has joined, or another one has left. Rooms may be without a holder. */
  readonly regrouped: (hasJoined: boolean) => void
  /** There is a new list, so the rooms' storages may be lost too. `evicted` is the old one, if this tab had one. */
  readonly relisted: (evicted?: Snapshot) => void
  /** The sign-in has ended while this tab was away. Its rooms are about to close. */
  readonly missedEnd: () => void
  /** Waits briefly for the servers to save this tab's work, and then until no room is opening or closing. */
  readonly drained: (isCancelled: () => boolean) => Promise<void>
  /** Returns the keys of the rooms whose storage this tab holds, or undefined if it has unsaved work. */
  readonly cleared: () => readonly string[] | undefined
  readonly closeRooms: () => Promise<void>
}

export interface Tab {
  readonly snapshot: Snapshot
  readonly list: ListCopy
  /** The device in the stored list. Undefined while there is no list. */
  device: string | undefined
  readonly transport: Group['transport']
  /** The attempt to sign out that this tab has agreed to. Its stores refuse changes meanwhile. */
  pausedFor: string | undefined
  ending: 'signedOut' | 'closed' | undefined
  isAway: boolean
  /** Receives the attempts that a tab has refused. */
  onRefused: (attempt: string) => void
  /** Resolves to the device name for replicas once this tab may open storages. Rejects after `end`. */
  readonly ready: () => Promise<string>
  /** Edits the list, and sends it to the other tabs. Rejects if that fails, and after a sign-out. */
  readonly edit: (edit: (draft: Draft) => void) => Promise<void>
  readonly post: (message: TabMessage) => void
  /** Agrees to an attempt to sign out, or refuses it. Resolves to true if it has agreed. */
  readonly vote: (attempt: string) => Promise<boolean>
  readonly refuse: (attempt: string) => void
  /** Closes all rooms for good, and releases the lock. */
  readonly end: (why: 'signedOut' | 'closed') => Promise<void>
}

export const endError = ({ ending }: Tab): Error =>
  ending === 'closed'
    ? new InvariantError('closed', 'This client is closed. Call roomClient() for a new one.')
    : new InvariantError('closed', 'The user has signed out. Call roomClient() after the next sign-in.')

export function newTab(host: Host, events: TabEvents): Tab {
  /** The name of the device, also while no list has it. */
  let name: string | undefined
  let joining: Promise<void> | undefined
  let lastRefused: string | undefined
  let ended: Promise<void> | undefined
  let isErased = false
  /** Rejects a waiting `ready`. Otherwise a sign-out would wait for a room that waits for the sign-out. */
  let stopJoining: (error: Error) => void = nothing
  const edits = new Map<Host, Promise<void>>()
  const list = newListCopy(events.changed)
  const group = newGroup(host, receive, () => {
    if (group.isHeld() && !tab.ending) tab.edit(nothing).catch(nothing)
    events.relisted()
  })

  const unsubscribe = host.page.subscribe(event => {
    if (event !== 'hide' && event !== 'show') return
    tab.isAway = event === 'hide'
    if (tab.isAway) leave()
    else tab.ready().catch(nothing)
  })

  /** A page that holds a lock or a channel cannot enter the back/forward cache. */
  function leave(): void {
    tab.post({ kind: 'left' })
    group.leave()
    joining = undefined
  }

  function ownName(): string {
    name ??= randomName(host)
    return name
  }

  function headFor(stored: Head | null | undefined): Head | undefined {
    const isReplaced = tab.device !== undefined && stored !== null && stored?.device !== tab.device
    // Without the lock, an eviction looks like a sign-out, after which no data may return to the disk.
    if (isReplaced && !group.isHeld()) return undefined
    const { revision } = tab.snapshot
    // The current time exceeds any revision that a damaged head record had.
    if (!stored) return { device: ownName(), revision: Math.max(host.clock.wallMs(), revision) }
    // A tab that was suspended inside a transaction has written an outdated revision.
    return stored.device === tab.device && stored.revision < revision ? { ...stored, revision } : stored
  }

  /** Edits the list, and restores it first if it is missing. Each edit sees what the previous one has found. */
  function editStored(edit: (draft: Draft) => void): Promise<Edited | undefined> {
    return enqueue(edits, host, async () => {
      // Opening the list would create it again.
      if (tab.ending === 'signedOut') return undefined
      let found: Head | null | undefined
      const isNew = (): boolean => !found || found.device !== tab.device
      const edited = await editList(
        host,
        stored => {
          found = stored
          return headFor(stored)
        },
        draft => {
          if (isNew()) list.restore(draft)
          edit(draft)
        },
      )
      if (edited === undefined) return undefined
      const isEvicted = isNew() && found !== null && tab.device !== undefined
      if (isEvicted) {
        events.relisted(tab.snapshot)
        for (const key of tab.snapshot.rooms.keys()) if (edited.failure) list.assume(key, { count: 0, isOpen: false })
      }
      list.remember(edited.keys)
      // While there is no list, the copy keeps what the next one needs.
      if (edited.device !== undefined || found === null) list.adopt(edited.snapshot, edited.device !== tab.device)
      tab.device = edited.device
      name = edited.device ?? name
      group.move(edited.device)
      if (edited.isChanged) tab.post({ kind: 'listed', snapshot: edited.snapshot })
      if (!found && (edited.isChanged || isEvicted)) group.announceNewList()
      return edited
    })
  }

  /** Resolves to false if the sign-in has ended. On a full disk, the tab continues with its copy. */
  const readList = (): Promise<boolean> =>
    editStored(nothing).then(Boolean, error => isFull(error) || Promise.reject(error))

  function endedError(): Error {
    if (!tab.ending && !group.isHeld()) events.missedEnd()
    followSignOut()
    return endError(tab)
  }

  function noteRefusal(attempt: string): void {
    lastRefused = attempt
    tab.onRefused(attempt)
  }

  /** A late snapshot may be from a tab that was suspended, and then has a change that the later ones lack. */
  function receiveSnapshot(snapshot: Snapshot): void {
    if (snapshot.revision < tab.snapshot.revision && group.isHeld() && !tab.ending) tab.edit(nothing).catch(nothing)
    list.adopt(snapshot)
  }

  function receive(message: TabMessage): void {
    if (message.kind === 'listed') receiveSnapshot(message.snapshot)
    else if (message.kind === 'left') events.regrouped(false)
    else if (message.kind === 'ask') void tab.vote(message.attempt)
    else if (message.kind === 'refuse') noteRefusal(message.attempt)
    else if (message.kind === 'signedOut') followSignOut()
    else isErased = true
  }

  /** The tab that signed out may be closed before it has deleted everything. */
  function followSignOut(): void {
    if (tab.ending === 'signedOut') return
    void close('signedOut')
      .then(() => exclusively(host, async () => (isErased ? undefined : finishSignOuts(host, 'own', tab.device))))
      .catch(host.onError)
      .then(() => {
        leave()
        forgetTabId()
      })
  }

  function close(why: 'signedOut' | 'closed'): Promise<void> {
    if (tab.ending !== 'signedOut') tab.ending = why
    stopJoining(endError(tab))
    ended ??= events.closeRooms().then(() => {
      unsubscribe()
      group.releaser()()
    })
    return ended
  }

  /** Joins while a suspended tab keeps the lock. If that tab is signing out, its attempt must fail when it wakes. */
  async function joinUnlocked(): Promise<void> {
    const attempt = tab.pausedFor
    if (attempt !== undefined && !tab.ending) {
      tab.refuse(attempt)
      await tab.edit(({ rooms }) => {
        for (const [key, listed] of rooms) rooms.set(key, { ...listed, clearedFor: undefined })
      })
    }
    await join(false)
  }

  async function join(isLocked = true): Promise<void> {
    if (tab.ending) throw endError(tab)
    group.listen()
    if (name === undefined && !(await readList())) {
      // That tab would go on to delete the data of the new sign-in.
      if (!isLocked) throw new Error('Another tab has not finished signing out. Close the other tabs, and try again.')
      await finishSignOuts(host, 'own')
      await readList()
    }
    // The channel of the device is open, so no later snapshot is missed.
    if (!(await readList())) throw endedError()
    if (tab.device === undefined) group.announceNewList()
    const held = group.hold()
    // The suspended tab may have this lock too. It would have to request it again before it erases.
    if (isLocked) await held
    else held.catch(nothing)
    tab.pausedFor = undefined
    if (tab.isAway || tab.ending) leave()
    if (tab.ending) throw endError(tab)
    events.regrouped(true)
  }

  const tab: Tab = {
    get snapshot() {
      return list.snapshot
    },
    list,
    device: undefined,
    transport: group.transport,
    pausedFor: undefined,
    ending: undefined,
    isAway: false,
    onRefused: nothing,
    ready() {
      if (tab.ending) return Promise.reject(endError(tab))
      joining ??= new Promise<void>((resolve, reject) => {
        stopJoining = reject
        const whenStuck = { ms: tab.pausedFor === undefined ? joinMs : signOutMs, run: joinUnlocked }
        exclusively(host, join, whenStuck).then(resolve, error => {
          tab.pausedFor = joining = undefined
          if (tab.ending === 'closed' || name === undefined) leave()
          reject(error)
        })
      })
      return joining.then(ownName)
    },
    async edit(edit) {
      const edited = await editStored(edit)
      if (edited === undefined) throw endedError()
      if (edited.failure) throw edited.failure.error
    },
    post: group.post,
    async vote(attempt) {
      const isRefused = (): boolean => lastRefused === attempt
      if (tab.pausedFor === undefined) await events.drained(isRefused)
      if (tab.ending) return true
      if (isRefused()) return false
      const keys = events.cleared()
      if (keys === undefined) {
        tab.refuse(attempt)
        return false
      }
      const release = group.releaser()
      if (tab.pausedFor === undefined) joining = undefined
      tab.pausedFor = attempt
      const saved = tab.edit(({ rooms }) => {
        for (const key of keys)
          if (rooms.get(key)?.isOpen) rooms.set(key, { count: 0, isOpen: true, clearedFor: attempt })
      })
      tab.ready().catch(nothing)
      // Without this record, the sign-out fails.
      await saved.catch(nothing)
      release()
      return true
    },
    refuse(attempt) {
      tab.post({ kind: 'refuse', attempt })
      noteRefusal(attempt)
    },
    async end(why) {
      await close(why)
      leave()
    },
  }
  return tab
}
