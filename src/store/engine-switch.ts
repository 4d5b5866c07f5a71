/**
 * Puts a switch between a store and its engines. While it is off, calls fail as if the servers were unreachable, and
 * subscriptions are ended. The engines keep their own connections.
 */

import { failed } from '../core/base/outcome'
import type { CacheEngine, Engines, RelayEngine, StrongEngine } from '../runtime/engine-adapter'

const reason = 'The inspector has taken this store offline.'

interface Subscription {
  /** `isActive` turns false when this run is stopped, because an engine may still deliver what it has buffered. */
  readonly start: (isActive: () => boolean) => Promise<() => void>
  readonly paused?: () => void
  run?: { stop?: () => void } | undefined
}

interface Line {
  isOffline: boolean
  readonly subscriptions: Set<Subscription>
}

/** Returns the engines that the store must use, and their switch. */
export function engineSwitch(
  { strong, relay, cache }: Engines,
  onError: (error: unknown) => void,
): { readonly engine: Engines; readonly setOffline: (isOffline: boolean) => void } {
  const line: Line = { isOffline: false, subscriptions: new Set() }
  return {
    engine: {
      ...(strong && { strong: switchedStrong(strong, line) }),
      ...(relay && { relay: switchedRelay(relay, line) }),
      ...(cache && { cache: switchedCache(cache, line) }),
    },
    setOffline(isOffline) {
      line.isOffline = isOffline
      for (const subscription of [...line.subscriptions]) restart(line, subscription).catch(onError)
    },
  }
}

function stop(subscription: Subscription): void {
  subscription.run?.stop?.()
  subscription.run = undefined
}

async function restart(line: Line, subscription: Subscription): Promise<void> {
  stop(subscription)
  if (line.isOffline) return subscription.paused?.()
  const run: NonNullable<Subscription['run']> = {}
  subscription.run = run
  run.stop = await subscription.start(() => subscription.run === run)
  if (subscription.run !== run) run.stop()
}

async function subscribe(line: Line, subscription: Subscription): Promise<() => void> {
  line.subscriptions.add(subscription)
  try {
    await restart(line, subscription)
  } catch (error) {
    line.subscriptions.delete(subscription)
    throw error
  }
  return () => {
    line.subscriptions.delete(subscription)
    stop(subscription)
  }
}

/** Returns the outcome of a call that must not leave, or undefined if it may. */
const refusal = ({ isOffline }: Line) => (isOffline ? Promise.resolve(failed(reason)) : undefined)

function switchedStrong(engine: StrongEngine, line: Line): StrongEngine {
  const { capability, label, isTransactional, update, copies } = engine
  return {
    capability,
    label,
    isTransactional,
    get valueBytesMax() {
      return engine.valueBytesMax
    },
    read: (...args) => refusal(line) ?? engine.read(...args),
    compareAndSet: (...args) => refusal(line) ?? engine.compareAndSet(...args),
    watch: (keys, changed) =>
      subscribe(line, { start: isActive => engine.watch(keys, entry => isActive() && changed(entry)) }),
    close: () => engine.close(),
    ...(update && { update: (...args) => refusal(line) ?? update.apply(engine, args) }),
    ...(copies && {
      copies: {
        position: deadline => refusal(line) ?? copies.position(deadline),
        read: (...args) => refusal(line) ?? copies.read(...args),
      },
    }),
  }
}

function switchedRelay(engine: RelayEngine, line: Line): RelayEngine {
  return {
    capability: engine.capability,
    label: engine.label,
    get messageBytesMax() {
      return engine.messageBytesMax
    },
    publish: (...args) => refusal(line) ?? engine.publish(...args),
    saveSnapshot: (...args) => refusal(line) ?? engine.saveSnapshot(...args),
    loadSnapshot: (...args) => refusal(line) ?? engine.loadSnapshot(...args),
    follow(stream, after, listener) {
      let last = after
      return subscribe(line, {
        paused: () => listener.connected(false, reason),
        start: isActive =>
          engine.follow(stream, last, {
            message(bytes, position) {
              if (!isActive()) return undefined
              last = position
              return listener.message(bytes, position)
            },
            gap: () => isActive() && listener.gap(),
            connected: (...args) => isActive() && listener.connected(...args),
          }),
      })
    },
    close: () => engine.close(),
  }
}

function switchedCache(engine: CacheEngine, line: Line): CacheEngine {
  const { capability, label, listen } = engine
  return {
    capability,
    label,
    get valueBytesMax() {
      return engine.valueBytesMax
    },
    get: (...args) => (line.isOffline ? Promise.resolve(undefined) : engine.get(...args)),
    update: (...args) => (line.isOffline ? Promise.resolve() : engine.update(...args)),
    close: () => engine.close(),
    ...(listen && {
      listen: (keys, changed) =>
        subscribe(line, { start: isActive => listen.call(engine, keys, (...args) => isActive() && changed(...args)) }),
    }),
  }
}
