// Marks a storage as never copied, so that a restarted store may reuse its writer ids, as a reloaded tab does.

import type { Storage, StorageSession, WaitingForLock } from 'meldkit/store'

export function uncopied<Kind extends Storage>(storage: Kind, uncopiedId = 'disk'): Kind {
  const withId = <Opened extends StorageSession | WaitingForLock>(opened: Opened) =>
    'records' in opened ? { ...opened, uncopiedId } : opened
  const open: Storage['open'] = async whenFree =>
    withId(await storage.open(whenFree && (session => whenFree(withId(session) as StorageSession))))
  return { ...storage, open }
}
