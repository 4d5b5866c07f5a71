/** React is imported as a whole, so that an old version gets an explanation instead of a missing export. */
import * as react from 'react'
import { checkPeer } from '../../core/base/peer-version'

/** @throws InvariantError `argument` if React lacks this hook. */
export const useSyncExternalStore: typeof react.useSyncExternalStore = (subscribe, read, readServer) => {
  checkPeer('react', '18', react.useSyncExternalStore !== undefined)
  // When an Activity shows a component again, React 19.2 looks for missed changes only if the last `read` was new.
  return react.useSyncExternalStore(subscribe, () => read(), readServer)
}
