/** Web Locks, and a substitute within one process for platforms without them, such as React Native. */

import type { LifeLocksLike } from '../../adapters/transport/liveness-lock'
import { once } from '../../core/base/memo'

export type Locks = Pick<LifeLocksLike, 'request'>

/** Returns Web Locks, or an in-process substitute on platforms without them, such as React Native. */
export const platformLocks = (): Locks =>
  (globalThis as { navigator?: { locks?: Locks } }).navigator?.locks ?? processLocks()

const processLocks = /* @__PURE__ */ once(localLocks)

interface Request {
  readonly isShared: boolean
  readonly grant: () => void
}

/** Returns locks that are granted in the order of their requests. */
export function localLocks(): Locks {
  const queues = new Map<string, readonly Request[]>()

  function update(name: string, queue: readonly Request[]): void {
    if (queue.length === 0) queues.delete(name)
    else queues.set(name, queue)
    for (const request of queue) {
      if (request.isShared || request === queue[0]) request.grant()
      if (!request.isShared) break
    }
  }

  return {
    async request(name, { mode, signal }, hold) {
      let own: Request | undefined
      try {
        await new Promise<void>((grant, reject) => {
          signal?.addEventListener('abort', () => reject(new Error('The lock request was aborted.')))
          own = { isShared: mode === 'shared', grant }
          update(name, [...(queues.get(name) ?? []), own])
        })
        return await hold()
      } finally {
        update(name, queues.get(name)?.filter(request => request !== own) ?? [])
      }
    },
  }
}
