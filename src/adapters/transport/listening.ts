/** Waits until a server listens. */
import type { EventEmitter } from 'node:events'
import { sharedListener } from '../../core/base/shared-listener'

/** All stores on a server share one listener, so that Node does not warn of a leak. */
const onListening = /* @__PURE__ */ sharedListener((server: EventEmitter, notify) => {
  server.on('listening', notify)
  return () => server.off('listening', notify)
})

/** Calls `run` once the server listens. Returns an unsubscribe function. */
export function whenListening(server: EventEmitter, run: () => void): () => void {
  const unsubscribe = onListening(server, () => {
    unsubscribe()
    run()
  })
  return unsubscribe
}
