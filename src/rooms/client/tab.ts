/**
 * Coordinates this tab with the user's other tabs: it joins them, edits the list of rooms, and takes part in a
 * sign-out.
 *
 * A tab holds a shared lock while it may write. It agrees to a sign-out by pausing its stores and releasing that lock,
 * so a closed or crashed tab agrees too. It then rejoins, which waits until the sign-out is decided.
 */

import { forgetTabId } from '../../adapters/storage/tab-id'
import type { BroadcastChannelLike } from '../../adapters/transport/broadcast-channel'
import { InvariantError } from '../../core/base/error'
import { exclusively, finishSignOuts, type TabMessage } from './erase'
import { type Host, nothing, tabsChannel, tabsName } from './host'
import { type Draft, editList, type Snapshot } from './room-list'

/** The callbacks from a tab to the rest of its client. */
export interface TabEvents {
  /** The snapshot has changed. */
  readonly changed: () => void
  /** This tab has joined, or another one has left. Rooms may be without a holder. */
  readonly regrouped: (hasJoined: boolean) => void
  /** Resolves when no room is opening or closing. */
  readonly settled: () => Promise<void>
  /** Returns the keys of the rooms whose storage this tab holds, or undefined if it has unsent changes. */
  readonly cleared: () => readonly string[] | undefined
  readonly closeRooms: () => Promise<void>
}

export interface Tab {
  snapshot: Snapshot
  /** The attempt to sign out that this tab has agreed to. Its stores refuse changes meanwhile. */
  pausedFor: string | undefined
  ending: 'signedOut' | 'closed' | undefined
  isAway: boolean
  /** Receives the attempts that a tab has refused. */
  onRefused: (attempt: string) => void
  /** Resolves to the device name once this tab may open storages. Rejects after `end`. */
  readonly ready: () => Promise<string>
  /** Edits the list, and sends it to the other tabs. Rejects after a sign-out. */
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
  let device: string | undefined
  let joining: Promise<string> | undefined
  let channel: BroadcastChannelLike | undefined
  let release = nothing
  let ended: Promise<void> | undefined
  let isErased = false
  /** Rejects a waiting `ready`. Otherwise a sign-out would wait for a room that waits for the sign-out. */
  let stopJoining: (error: Error) => void = nothing

  const unsubscribe = host.page.subscribe(event => {
    if (event !== 'hide' && event !== 'show') return
    tab.isAway = event === 'hide'
    if (tab.isAway) leave()
    else tab.ready().catch(nothing)
  })

  /** A page that holds a lock or a channel cannot enter the back/forward cache. */
  function leave(): void {
    tab.post({ kind: 'left' })
    release()
    channel?.close()
    channel = joining = undefined
  }

  function adopt(snapshot: Snapshot): void {
    if (snapshot.revision <= tab.snapshot.revision) return
    tab.snapshot = snapshot
    events.changed()
  }

  function receive(message: TabMessage): void {
    if (message.kind === 'listed') adopt(message.snapshot)
    else if (message.kind === 'left') events.regrouped(false)
    else if (message.kind === 'ask') void tab.vote(message.attempt)
    else if (message.kind === 'refuse') tab.onRefused(message.attempt)
    else if (message.kind === 'signedOut') followSignOut()
    else isErased = true
  }

  /** The tab that signed out may be closed before it has deleted everything. */
  function followSignOut(): void {
    if (tab.ending === 'signedOut') return
    void close('signedOut')
      .then(() => exclusively(host, async () => (isErased ? undefined : finishSignOuts(host, 'own', device))))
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
      release()
    })
    return ended
  }

  async function join(): Promise<string> {
    if (tab.ending) throw endError(tab)
    if (device === undefined) {
      let found = await editList(host, undefined, nothing)
      if (found === undefined) await finishSignOuts(host, 'own')
      found ??= await editList(host, undefined, nothing)
      device = found?.device
    }
    const own = device as string
    channel ??= tabsChannel(host, own)
    if (channel) channel.onmessage = ({ data }: { readonly data: TabMessage }) => receive(data)
    // The channel is open, so no later snapshot is missed.
    await tab.edit(nothing)
    release()
    await new Promise<void>((held, reject) => {
      const hold = () =>
        new Promise<void>(free => {
          release = free
          held()
        })
      host.locks.request(tabsName(own), { mode: 'shared' }, hold).catch(reject)
    })
    tab.pausedFor = undefined
    if (tab.isAway || tab.ending) leave()
    if (tab.ending) throw endError(tab)
    events.regrouped(true)
    return own
  }

  const tab: Tab = {
    snapshot: { revision: -1, rooms: new Map() },
    pausedFor: undefined,
    ending: undefined,
    isAway: false,
    onRefused: nothing,
    ready() {
      if (tab.ending) return Promise.reject(endError(tab))
      joining ??= new Promise<string>((resolve, reject) => {
        stopJoining = reject
        exclusively(host, join).then(resolve, error => {
          tab.pausedFor = joining = undefined
          if (tab.ending === 'closed') leave()
          reject(error)
        })
      })
      return joining
    },
    async edit(edit) {
      // Opening the list would create it again.
      const edited = tab.ending === 'signedOut' ? undefined : await editList(host, device, edit)
      if (edited === undefined) {
        followSignOut()
        throw endError(tab)
      }
      if (edited.isChanged) tab.post({ kind: 'listed', snapshot: edited.snapshot })
      adopt(edited.snapshot)
    },
    post: message => channel?.postMessage(message),
    async vote(attempt) {
      if (tab.pausedFor === undefined) await events.settled()
      if (tab.ending) return true
      const keys = events.cleared()
      if (keys === undefined) {
        tab.refuse(attempt)
        return false
      }
      const held = release
      if (tab.pausedFor === undefined) joining = undefined
      tab.pausedFor = attempt
      const saved = tab.edit(({ rooms }) => {
        for (const key of keys)
          if (rooms.get(key)?.isOpen) rooms.set(key, { count: 0, isOpen: true, clearedFor: attempt })
      })
      tab.ready().catch(nothing)
      // Without this record, the sign-out fails.
      await saved.catch(nothing)
      held()
      return true
    },
    refuse(attempt) {
      tab.post({ kind: 'refuse', attempt })
      tab.onRefused(attempt)
    },
    async end(why) {
      await close(why)
      leave()
    },
  }
  return tab
}
