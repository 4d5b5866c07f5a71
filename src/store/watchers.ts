/**
 * Who listens to what, and when they are told: once a batch, after it, and only when what they watch is another value. With `flush: 'sync'`
 * a listener is also called within the first local change of the batch.
 *
 * Left out: what a batch is. Who makes changes calls `tell` after them, and `tellSync` within local ones.
 */
import { FewSet } from './few'

/** Options of `subscribe`. */
export interface SubscribeOptions {
  /**
   * With `'sync'`, the listener is also called before a local `change` returns, once per batch.
   *
   * Use it for text inputs: if a framework renders later, the caret jumps to the end. The React hooks set it.
   */
  readonly flush?: 'sync'
}

/** Calls `listener` with the new value after each batch that changes it. Returns an unsubscribe function. */
export type Subscribe<T> = (listener: (value: T) => void, options?: SubscribeOptions) => () => void

/** A value that can be read at any time and is `===` until it changes. */
export interface Watched<T> {
  readonly subscribe: Subscribe<T>
}

/** Everything that is listened to in one store. */
export interface Watchers {
  readonly watch: <T>(read: () => T) => Watched<T>
  /** Tells everybody whose value is another than they were told last. */
  readonly tell: () => void
  /** Within a batch: tells those who subscribed with `flush: 'sync'`, once until `tell`. */
  readonly tellSync: () => void
  /** How many listeners there are. */
  readonly count: () => number
}

interface Listening {
  readonly listener: (value: unknown) => void
  /** The value of which the listener knows. */
  last: unknown
  isOn: boolean
  readonly isSync: boolean
}

interface Group {
  readonly read: () => unknown
  /** Never changed in place while it is gone through: a listener may end another, or begin one. */
  listening: readonly Listening[]
  /** Whether its sync listeners are called in this batch: a value is not made again for each change of a long batch. */
  isToldSync: boolean
}

/**
 * Keeps the listeners of a store.
 *
 * @param onError is called with what a listener throws; the others are told all the same.
 */
export function watchers(onError: (error: unknown) => void): Watchers {
  return new StoreWatchers(onError)
}

class StoreWatchers implements Watchers {
  private groups: FewSet<Group> | undefined = undefined
  private hasHadSync = false

  constructor(private readonly onError: (error: unknown) => void) {}

  watch<T>(read: () => T): Watched<T> {
    // Most of what can be watched never is.
    let group: Group | undefined
    return {
      subscribe: (listener, options) => {
        this.groups ??= new FewSet()
        this.hasHadSync ||= options?.flush === 'sync'
        group ??= { read, listening: [], isToldSync: false }
        return listen(this.groups, group, listener as Listening['listener'], options)
      },
    }
  }

  tell(): void {
    if (this.groups === undefined) return
    if (this.hasHadSync) for (const group of this.groups) group.isToldSync = false
    tell(this.groups, this.onError)
  }

  tellSync(): void {
    if (this.hasHadSync && this.groups !== undefined) tellSync(this.groups, this.onError)
  }

  count(): number {
    return [...(this.groups ?? [])].reduce((sum, { listening }) => sum + listening.length, 0)
  }
}

function listen(
  groups: FewSet<Group>,
  group: Group,
  listener: Listening['listener'],
  options: SubscribeOptions | undefined,
): () => void {
  const listening: Listening = { listener, last: group.read(), isOn: true, isSync: options?.flush === 'sync' }
  group.listening = [...group.listening, listening]
  groups.add(group)
  return () => {
    listening.isOn = false
    group.listening = group.listening.filter(other => other !== listening)
    if (group.listening.length === 0) groups.delete(group)
  }
}

function tellSync(groups: FewSet<Group>, onError: (error: unknown) => void): void {
  const changed: Pick<Group, 'read' | 'listening'>[] = []
  for (const group of groups) {
    const listening = group.isToldSync ? [] : group.listening.filter(({ isSync }) => isSync)
    if (listening.length === 0) continue
    const value = group.read()
    group.isToldSync = listening.some(({ last }) => !Object.is(last, value))
    if (group.isToldSync) changed.push({ read: group.read, listening })
  }
  tell(changed, onError)
}

function tell(groups: Iterable<Pick<Group, 'read' | 'listening'>>, onError: (error: unknown) => void): void {
  // All values are those of one moment: what a listener changes is told after this batch.
  const told: { readonly value: unknown; readonly listening: readonly Listening[] }[] = []
  for (const { read, listening } of groups) {
    const value = read()
    if (listening.some(({ last }) => !Object.is(last, value))) told.push({ value, listening })
  }
  for (const { value, listening } of told)
    for (const each of listening) {
      if (!each.isOn || Object.is(each.last, value)) continue
      each.last = value
      try {
        each.listener(value)
      } catch (error) {
        onError(error)
      }
    }
}
