/**
 * The catalog of guarantees. The documentation, the planner and the guarantee matrix are generated from it.
 *
 * Their code is listed separately in `guarantees/runtimes.ts`. With an `import()` here, bundlers would emit store code
 * for programs without a store.
 */

import type { AnyCrdt } from '../types/contract'
import type { GuaranteeFacts } from './facts'
import { type Bounded, boundedFacts } from './fields/bounded'
import { type Causal, causalFacts } from './fields/causal'
import { type Eventual, eventualFacts } from './fields/eventual'
import { type Quorum, quorumFacts } from './fields/quorum'
import { type Session, sessionFacts } from './fields/session'
import { type Strong, strongFacts } from './fields/strong'
import { type Weak, type WeakType, weakFacts } from './fields/weak'

/**
 * Descriptions of all guarantees, from weakest to strongest.
 *
 * @example
 * ```ts
 * import { guarantees } from 'meldkit/planner'
 *
 * guarantees.weak.price // => 'Any update may be lost.'
 * ```
 *
 * @see docs/guarantees/README.md
 */
export const guarantees = {
  weak: weakFacts,
  eventual: eventualFacts,
  causal: causalFacts,
  session: sessionFacts,
  bounded: boundedFacts,
  quorum: quorumFacts,
  strong: strongFacts,
} as const satisfies { readonly [name: string]: GuaranteeFacts }

/** The name of a guarantee. */
export type Guarantee = keyof typeof guarantees

/** A field declaration: a data type with its guarantee, such as `eventual(text())`. */
export type Guaranteed =
  | Weak<WeakType>
  | Eventual<AnyCrdt>
  | Causal<AnyCrdt>
  | Session<AnyCrdt>
  | Bounded<AnyCrdt>
  | Quorum<AnyCrdt>
  | Strong<AnyCrdt>
