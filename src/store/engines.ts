/**
 * The engines of a store: each in charge of the data that it can keep, ended together.
 */

import { type EngineRelay, engineRelay } from '../guarantees/eventual/engine'
import { type EngineStrong, engineStrong } from '../guarantees/strong/engine'
import { engineWeak } from '../guarantees/weak/engine'
import type { Translator } from '../types/versions/version-reader'
import type { StoreContext } from './context'
import type { StoreOptions } from './options'
import type { Plan } from './plan'
import { fieldsWith } from './plan'
import type { Clock } from './platform'
import { changeFilterOf } from './rules'
import type { EnginesStatus } from './status'
import type { Waiters } from './waiters'

/** What the engines of a store do for it. */
export interface StoreEngines {
  readonly strong: EngineStrong | undefined
  readonly relay: EngineRelay | undefined
  readonly status: () => EnginesStatus
  /** The engine whose stream was read to its end. */
  readonly caughtUpWith: () => string | undefined
  /** Ends them, when the node has said its last; the stream has an end of its own. */
  readonly close: () => Promise<void>
  /** Begins to bring data to others and back. With a stream, returns the check of its types. */
  readonly begin: () => Promise<void> | undefined
  /** Looks after each batch what is new. */
  readonly look: () => void
}

/** What they need. */
export interface EnginesParts {
  readonly options: StoreOptions
  readonly plan: Plan
  readonly translator: () => Translator
  readonly clock: Clock
  readonly random: () => number
  readonly waiters: Waiters
  readonly context: Pick<StoreContext, 'state' | 'self' | 'take'>
  readonly onError: (error: unknown) => void
  /** The content of an engine was not taken in. */
  readonly refused: (from: string, reason: string) => void
  readonly settled: () => void
}

/** Puts the engines of a store in charge. */
export function enginesOf({ options, waiters, onError, refused, settled, ...parts }: EnginesParts): StoreEngines {
  const { engine = {}, store = 'meldkit', limits = {}, stream = {} } = options
  const { context, plan } = parts
  const writer = () => `${context.self()}:${context.state().life}`
  const strong = engine.strong && engineStrong({ ...parts, engine: engine.strong, store, waiters, writer })
  const changeFilter = options.canApply && changeFilterOf(options.canApply, onError, plan)
  // As members are asked three times while a bound lasts.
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
      refused: reason => refused(engine.relay?.label ?? '', reason),
      settled,
      onError,
    })
  const weak = engine.cache && engineWeak({ ...parts, engine: engine.cache, store, changeFilter })
  return {
    strong,
    relay,
    begin() {
      weak?.begin()
      return relay?.begin()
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
