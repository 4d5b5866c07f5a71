/**
 * The catalog of guarantees. The documentation, the planner and the guarantee matrix are made from it.
 *
 * Their code has a table of its own (`runtimes.ts`): with an `import()` here, bundlers would emit store code for programs without a store.
 */

import type { AnyCrdt } from '../types/contract'
import type { Bounded } from './bounded/declaration'
import { boundedFacts } from './bounded/declaration'
import type { Causal } from './causal/declaration'
import { causalFacts } from './causal/declaration'
import type { Eventual } from './eventual/declaration'
import { eventualFacts } from './eventual/declaration'
import type { GuaranteeFacts } from './facts'
import type { Quorum } from './quorum/declaration'
import { quorumFacts } from './quorum/declaration'
import type { Session } from './session/declaration'
import { sessionFacts } from './session/declaration'
import type { Strong } from './strong/declaration'
import { strongFacts } from './strong/declaration'
import type { Weak, WeakType } from './weak/declaration'
import { weakFacts } from './weak/declaration'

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
