/**
 * The channel and the shared lock of the tabs of one sign-in.
 *
 * A group has the name of the device in the list of rooms. Tabs that have no list, because the disk is full, form a
 * group of their own. They move once one of them has written the list.
 */

import { type BroadcastChannelLike, broadcastChannel } from '../../adapters/transport/broadcast-channel'
import type { Transport } from '../../runtime/adapter'
import type { TabMessage } from './erase'
import { type Host, nothing, tabsChannel, tabsName, unlistedGroup } from './host'

export interface Group {
  /** Opens the channels. */
  readonly listen: () => void
  /** Takes the shared lock. */
  readonly hold: () => Promise<void>
  /** Returns true while this tab holds the lock. No sign-out deletes anything meanwhile. */
  readonly isHeld: () => boolean
  /** Returns a function that releases the lock that is held now, and no later one. */
  readonly releaser: () => () => void
  /** Releases the lock, and closes the channels. */
  readonly leave: () => void
  /** Moves the open channels and the lock to the group of a device, or to that of the tabs without a list. */
  readonly move: (device: string | undefined) => void
  readonly post: (message: TabMessage) => void
  /** Asks the user's tabs in all groups to read the list again. */
  readonly announceNewList: () => void
  /** Returns the transport between the stores of a room in the tabs of the group. */
  readonly transport: (key: string) => Transport
}

export function newGroup(host: Host, receive: (message: TabMessage) => void, onNewList: () => void): Group {
  let device: string | undefined
  let channel: BroadcastChannelLike | undefined
  let announcements: BroadcastChannelLike | undefined
  /** The functions that release each lock. There are two during a move. */
  const locks = new Set<() => void>()
  const onMove = new Set<() => void>()

  const name = (): string => device ?? unlistedGroup(host)

  function closeChannel(): void {
    channel?.close()
    channel = undefined
  }

  const group: Group = {
    listen() {
      channel ??= tabsChannel(host, name())
      announcements ??= tabsChannel(host, `new list ${unlistedGroup(host)}`)
      if (channel) channel.onmessage = ({ data }: { readonly data: TabMessage }) => receive(data)
      if (announcements) announcements.onmessage = onNewList
    },
    hold() {
      const releaseEarlier = group.releaser()
      const released = new Promise<void>(release => locks.add(release))
      return new Promise<void>((held, reject) => {
        const keep = (): Promise<void> => {
          releaseEarlier()
          held()
          return released
        }
        host.locks.request(tabsName(name()), { mode: 'shared' }, keep).catch(reject)
      })
    },
    isHeld: () => locks.size > 0,
    releaser() {
      const held = [...locks]
      return () => {
        for (const release of held) if (locks.delete(release)) release()
      }
    },
    leave() {
      group.releaser()()
      closeChannel()
      announcements?.close()
      announcements = undefined
    },
    move(to) {
      if (to === device) return
      device = to
      closeChannel()
      if (announcements) group.listen()
      if (group.isHeld()) group.hold().catch(host.onError)
      for (const restart of onMove) restart()
    },
    post: message => channel?.postMessage(message),
    announceNewList: () => announcements?.postMessage({}),
    transport(key) {
      const current = (): Transport => broadcastChannel(`rooms:${name()}:${key}`, host.options.tabs)
      return {
        label: current().label,
        async start(store) {
          let running = current().start(store)
          const stop = (): Promise<void> => running.then(end => end(), nothing)
          const restart = (): void => {
            running = stop().then(() => current().start(store))
            running.catch(host.onError)
          }
          await running
          onMove.add(restart)
          return () => {
            onMove.delete(restart)
            return stop()
          }
        },
      }
    },
  }
  return group
}
