/**
 * The spares of a room's storage (docs/internals/store.md#spares). Each is a storage with a record in the list of
 * rooms, so that it is counted, sent and erased like the room's own.
 */

import type { ErasableSession, Lockable, Spares, Storage } from '../../runtime/adapter'
import { sparesOf } from '../../runtime/persistence/spares'
import { type Host, listName, nothing, roomKeyOf, roomName, spareKey } from './host'
import type { Tab } from './tab'

export const addToList = (tab: Tab, key: string): Promise<void> =>
  tab.edit(({ rooms }) => rooms.set(key, rooms.get(key) ?? { count: 0, isOpen: false }))

/** Returns the keys of a room's spares among those of the list. */
export const spareKeysIn = (keys: Iterable<string>, key: string): string[] =>
  [...keys].filter(each => each !== key && roomKeyOf(each) === key)

/** Returns undefined if the storage of the client has no spares. */
const lockableAt = (host: Host, name: string): Lockable | undefined => sparesOf(host.storage(name))?.main

/** Resolves to true if a spare of the room may have unsent changes, and no tab holds it. */
export async function hasFreeSpare(host: Host, tab: Tab, key: string): Promise<boolean> {
  for (const each of spareKeysIn(tab.snapshot.rooms.keys(), key)) {
    const session = await lockableAt(host, roomName(host.user, each))?.open().catch(nothing)
    await session?.close()
    if (session) return true
  }
  return false
}

/** @param prepare receives each session that holds a spare, with the key of its record. */
export function roomSpares(
  host: Host,
  tab: Tab,
  key: string,
  belongTo: Storage['open'],
  prepare = async (session: ErasableSession, _: string) => session,
): Spares | undefined {
  const main = lockableAt(host, roomName(host.user, key))
  const list = lockableAt(host, listName(host.user))
  if (main === undefined || list === undefined) return undefined

  function spareAt(listed: string, isNew: boolean): Lockable {
    const spare = lockableAt(host, roomName(host.user, listed)) as Lockable
    async function open(): Promise<ErasableSession> {
      if (isNew) await addToList(tab, listed)
      const session = await spare.open()
      async function erase(): Promise<void> {
        await session.erase()
        // A record that stays leads to an empty spare, which is erased again.
        await tab.edit(({ rooms }) => rooms.delete(listed)).catch(nothing)
      }
      return prepare({ ...session, erase }, listed)
    }
    return { ...spare, open }
  }

  return {
    belongTo,
    main,
    unusable: host.unusableSpares,
    async list() {
      // A snapshot lacks the spares without unsent changes.
      const session = await list.openUnlocked()
      await session?.close()
      const keys = session ? [...session.records.keys(), ...session.damaged] : []
      return spareKeysIn(keys, key).map(each => spareAt(each, false))
    },
    add: id => spareAt(spareKey(id, key), true),
  }
}
