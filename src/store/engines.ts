/** Connects each engine of a store to the guarantees that it serves, and starts and closes them together. */

import { type EngineRelay, engineRelay } from '../guarantees/eventual/engine'
import { type EngineStrong, engineStrong } from '../guarantees/strong/engine/engine'
import type { OtherVersions } from '../guarantees/strong/register/field-data'
import { engineWeak } from '../guarantees/weak/engine'
import type { StoreContext } from '../runtime/context'
import type { StoreOptions } from '../runtime/options'
import type { EnginesStatus } from '../runtime/status'
import { engineSwitch } from './engine-switch'
import { changeFilterOf } from './rules'

export { checkEngines } from '../runtime/options'

export interface StoreEngines {
  readonly strong: EngineStrong | undefined
  readonly relay: EngineRelay | undefined
  readonly status: () => EnginesStatus
  /** Stops or resumes all calls and subscriptions, for `meldkit/inspect`. */
  readonly setOffline: (isOffline: boolean) => void

  /** Closes the strong and cache engines, after the node has stopped. The relay is closed separately. */
  readonly close: () => Promise<void>
  /** Calls `begin`, which starts the node, and then starts the engines. Rejects if they hold other types. */
  readonly around: (begin: () => Promise<void>, given: StoreOptions) => Promise<void>
  /** Publishes new changes. Called after each batch of events. */
  readonly look: () => void
}

export function enginesOf(
  context: StoreContext & { readonly close: () => Promise<void> },
  versions: OtherVersions,
): StoreEngines {
  const { options, plan, clock, random, waiters, onError } = context
  const { translator } = versions
  const { store = 'meldkit', canApply } = options
  const { engine, setOffline } = engineSwitch(options.engine ?? {}, onError)
  const writer = () => `${context.self()}:${context.state().life}`
  const parts = { plan, clock, random, translator, store, waiters, writer }
  const changeFilter = canApply && changeFilterOf(canApply, onError, plan)
  const strong = engine.strong && engineStrong({ ...parts, engine: engine.strong })
  const relay = engine.relay && engineRelay(context, engine.relay, store, changeFilter, translator)
  const weak = engine.cache && engineWeak(context, engine.cache, store, changeFilter)
  return {
    strong,
    relay,
    setOffline,
    async around(begin, given) {
      if (given.engine?.strong) await strong?.checkTypes(versions, given.engine.strong)
      await begin()
      weak?.begin()
      await relay?.begin().catch(async error => {
        await context.close().catch(onError)
        throw error
      })
    },
    look() {
      relay?.look()
      weak?.look()
    },
    status: () => ({
      ...(strong && { strong: { label: strong.engine.label, problem: strong.problem() } }),
      ...(relay && { relay: relay.status() }),
      ...(engine.cache && { cache: { label: engine.cache.label } }),
    }),

    async close() {
      await Promise.all([engine.strong?.close(), weak?.end()])
    },
  }
}
