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
export type LifeLocksLike = NonNullable<LifeLockOptions['locks']>

/** The lock of a participant, and its wait for those of others. */
export interface LifeLock {
  /** Whether others can wait for this participant's end. */
  readonly isHeld: () => boolean
  /**
   * Calls `gone` once another participant does not hold its lock any more. Does nothing while that is awaited already.
   */
  readonly awaitEnd: (other: string, gone: () => void) => void
  readonly forget: (other: string) => void
  /** Releases the lock and ends all waits. */
  readonly stop: () => void
}

const nameOf = (participant: string): string => `meldkit participant ${participant}`

/** Takes the lock of a participant. `held` is called once others can wait for it: they are to be told then. */
export function lifeLock(options: LifeLockOptions, self: string, held: () => void): LifeLock {
  const locks = options.locks ?? (globalThis as { navigator?: { locks?: LifeLocksLike } }).navigator?.locks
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

  async function wait(on: LifeLocksLike, other: string, signal: AbortSignal, gone: () => void): Promise<void> {
    const name = nameOf(other)
    // A frame of another origin has other locks: one that is not seen here would seem to be free.
    const seen = (await on.query()).held?.some(lock => lock.name === name)
    if (seen !== true || signal.aborted) return
    await on.request(name, { mode: 'shared', signal }, async () => {
      if (!signal.aborted) gone()
    })
  }

  function forget(other: string): void {
    awaited.get(other)?.abort()
    awaited.delete(other)
  }

  return {
    isHeld: () => isHeld,
    awaitEnd(other, gone) {
      if (locks === undefined || awaited.has(other)) return
      const end = new AbortController()
      awaited.set(other, end)
      wait(locks, other, end.signal, gone).catch(() => {})
    },
    forget,
    stop() {
      isStopped = true
      release()
      for (const other of [...awaited.keys()]) forget(other)
    },
  }
}
