/** Connects each engine of a store to the guarantees that it serves, and starts and closes them together. */

import { type EngineRelay, engineRelay } from '../guarantees/eventual/engine'
import { type EngineStrong, engineStrong } from '../guarantees/strong/engine'
import type { OtherVersions } from '../guarantees/strong/field-data'
import { engineWeak } from '../guarantees/weak/engine'
import { changeFilterOf } from './access/rules'
import type { StoreContext } from './context'
import type { StoreOptions } from './options'
import { fieldsWith } from './plan'
import type { EnginesStatus } from './status/status'

export { checkEngines } from './options'

export interface StoreEngines {
  readonly strong: EngineStrong | undefined
  readonly relay: EngineRelay | undefined
  readonly status: () => EnginesStatus
  /** The engine whose stream was read to its end. */
  readonly caughtUpWith: () => string | undefined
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
  const { options, plan, clock, random, waiters, onError, refusals } = context
  const { translator } = versions
  const parts = { plan, clock, random, context, translator }
  const { engine = {}, store = 'meldkit', limits = {}, stream = {} } = options
  const writer = () => `${context.self()}:${context.state().life}`
  const strong = engine.strong && engineStrong({ ...parts, engine: engine.strong, store, waiters, writer })
  const changeFilter = options.canApply && changeFilterOf(options.canApply, onError, plan)
  // Three heartbeats per staleness limit, like the polls of members.
  const provenMs = Math.floor(Math.min(...fieldsWith(plan, 'bounded').map(({ datum }) => datum.stalenessMs)) / 3)
  const relay =
    engine.relay &&
    engineRelay({
      ...parts,
      provenMs: Number.isFinite(provenMs) ? Math.max(1, provenMs) : undefined,
      engine: engine.relay,
      store,
      limits,
      options: stream,
      changeFilter,
      refused(reason) {
        const label = engine.relay?.label ?? ''
        refusals.log(label, reason)
        refusals.tell(label, reason)
      },
      settled: () => context.settled(),
      onError,
    })
  const weak = engine.cache && engineWeak({ ...parts, engine: engine.cache, store, changeFilter })
  return {
    strong,
    relay,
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
    caughtUpWith: () => (relay?.status().isCaughtUp === true ? relay.status().label : undefined),
    async close() {
      await Promise.all([engine.strong?.close(), weak?.end()])
    },
  }
}
