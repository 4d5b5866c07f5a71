/**
 * The catalog of guarantees. The documentation, the planner and the guarantee matrix are made from it.
 *
 * Their code has a table of its own (`runtimes.ts`): with an `import()` here, bundlers would emit store code for programs without a store.
 */

import type { AnyCrdt } from '../crdt/contract'
import type { Bounded } from './bounded'
import { boundedFacts } from './bounded'
import type { Causal } from './causal'
import { causalFacts } from './causal'
import type { Eventual } from './eventual'
import { eventualFacts } from './eventual'
import type { GuaranteeFacts } from './guarantee'
import type { Quorum } from './quorum'
import { quorumFacts } from './quorum'
import type { Session } from './session'
import { sessionFacts } from './session'
import type { Strong } from './strong'
import { strongFacts } from './strong'
import type { Weak, WeakType } from './weak'
import { weakFacts } from './weak'

/** All guarantees, the weakest first. */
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

/** A datum with the guarantee that its handle keeps. */
export type Guaranteed =
  | Weak<WeakType>
  | Eventual<AnyCrdt>
  | Causal<AnyCrdt>
  | Session<AnyCrdt>
  | Bounded<AnyCrdt>
  | Quorum<AnyCrdt>
  | Strong<AnyCrdt>
