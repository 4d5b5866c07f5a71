/**
 * The table from which `open` loads the code of each guarantee in a schema.
 */

import type { Runtime } from '../runtime/context'
import { type Lazy, lazy, present } from '../runtime/lazy'
import type { Guarantee } from '../schema/catalog'
import { localRuntime } from './eventual/handle'

/** The facts about a guarantee that a store needs before its code is loaded. */
export interface RuntimeEntry {
  readonly code: Lazy<{ readonly runtime: Runtime }>
  /** The name of its part of the node, if it has one. */
  readonly part?: string
  /** True if the members keep its data. Changes then need the permission `strong`, and not `write`. */
  readonly isAgreed?: true
}

/** Also needed by `store.update` and `store.members`. */
export const strongCode = /* @__PURE__ */ lazy('strong data', () =>
  import('./strong/handle').then(code => code.ready()),
)

const local: RuntimeEntry = { code: /* @__PURE__ */ present({ runtime: localRuntime }) }

export const runtimes: { readonly [Name in Guarantee]: RuntimeEntry } = {
  eventual: local,
  causal: local,
  session: { code: /* @__PURE__ */ lazy('session data', () => import('./session/handle')) },
  weak: { code: /* @__PURE__ */ lazy('weak data', () => import('./weak/handle')), part: 'weak' },
  strong: { code: strongCode, part: 'strong', isAgreed: true },
  quorum: {
    code: /* @__PURE__ */ lazy('quorum data', () => import('./quorum/handle')),
    part: 'quorum',
    isAgreed: true,
  },
  bounded: { code: /* @__PURE__ */ lazy('bounded data', () => import('./bounded/handle')), part: 'age' },
}

/** Needed by `callsOf`, by actions, and by any node that receives a call. */
export const callsCode = /* @__PURE__ */ lazy('calls', () => import('./actions/handle-caller'))

/** @throws NotLoadedError */
export const runtimeOf = (guarantee: Guarantee): Runtime => runtimes[guarantee].code.get().runtime
