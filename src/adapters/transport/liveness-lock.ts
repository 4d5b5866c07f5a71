/**
 * Detects a tab or worker that crashed or was terminated.
 *
 * Each holds a Web Lock while it runs, and the browser grants the lock to the waiting peers when it stops. Without Web
 * Locks, only a timeout detects it.
 */

/** Options for detecting a crashed tab or worker. */
export interface LifeLockOptions {
  /** The lock manager. Default: `navigator.locks`. */
  readonly locks?: {
    request(
      name: string,
      options: { readonly mode?: 'shared'; readonly signal?: AbortSignal },
      hold: () => Promise<void>,
    ): Promise<unknown>
    query(): Promise<{ readonly held?: readonly { readonly name?: string }[] }>
  }
}
export type LivenessLocks = NonNullable<LifeLockOptions['locks']>

/** Holds this participant's lock, and waits for the locks of its peers. */
export interface LivenessLock {
  /** Returns true once the lock is held, so that peers can wait for it. */
  readonly isHeld: () => boolean
  /** Calls the listener when a peer releases its lock. Does nothing if that peer is already watched. */
  readonly awaitEnd: (other: string, listener: () => void) => void
  readonly forget: (other: string) => void
  /** Releases the lock and ends all waits. */
  readonly stop: () => void
}

const nameOf = (participant: string): string => `meldkit participant ${participant}`

/** Requests a participant's lock. `held` is called once it is granted, and should notify the peers. */
export function livenessLock(options: LifeLockOptions, self: string, held: () => void): LivenessLock {
  const locks = options.locks ?? (globalThis as { navigator?: { locks?: LivenessLocks } }).navigator?.locks
  const awaited = new Map<string, { readonly abort: () => void }>()
  let isHeld = false
  let isStopped = false
  let release = () => {}

  const hold = () =>
    new Promise<void>(resolve => {
      if (isStopped) return resolve()
      release = resolve
      isHeld = true
      held()
    })
  locks?.request(nameOf(self), {}, hold).catch(() => {})

  async function wait(on: LivenessLocks, other: string, signal: AbortSignal, listener: () => void): Promise<void> {
    const name = nameOf(other)
    // A frame of another origin has separate locks, so its lock would look free from here.
    const seen = (await on.query()).held?.some(lock => lock.name === name)
    if (seen !== true || signal.aborted) return
    await on.request(name, { mode: 'shared', signal }, async () => {
      if (!signal.aborted) listener()
    })
  }

  function forget(other: string): void {
    awaited.get(other)?.abort()
    awaited.delete(other)
  }

  return {
    isHeld: () => isHeld,
    awaitEnd(other, listener) {
      if (locks === undefined || awaited.has(other)) return
      const end = new AbortController()
      awaited.set(other, end)
      wait(locks, other, end.signal, listener).catch(() => {})
    },
    forget,
    stop() {
      isStopped = true
      release()
      for (const other of [...awaited.keys()]) forget(other)
    },
  }
}
