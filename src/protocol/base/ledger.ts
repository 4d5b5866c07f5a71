/** The ledger of a class, and helpers for sets of dots. */

import {
  type CausalContext,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  sameContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { countReplicas, entriesWithPrefix, firstReplica, mapReplicas } from '../../clocks/replica-map'
import { memoByIdentity } from '../../core/base/memo'

/**
 * The *ledger* lists the voids and the missing dots of a class. Two versions with the same dots have the same content
 * only if their ledgers agree, so peers compare ledgers before they sync.
 */
export interface Ledger {
  /** A *void* is a rejected change, whose dots stay used. It is listed here before its placeholder is merged. */
  readonly voids: CausalContext
  /** A dot is *missing* in a field if it counts as seen, although the server has lost its content there. */
  readonly missing: ReadonlyMap<string, CausalContext>
  /** The same for every field that `missing` does not list. */
  readonly missingElsewhere: CausalContext
}

export const emptyLedger: Ledger = {
  voids: /* @__PURE__ */ emptyContext(),
  missing: /* @__PURE__ */ new Map(),
  missingElsewhere: /* @__PURE__ */ emptyContext(),
}

export const hasDots = (dots: CausalContext): boolean => countReplicas(dots) > 0

export const commonDots = (a: CausalContext, b: CausalContext): CausalContext =>
  contextsDisjoint(a, b) ? emptyContext() : subtractContexts(a, subtractContexts(a, b))

export function unionOf<Item>(items: Iterable<Item>, dotsOf: (item: Item) => CausalContext): CausalContext {
  let all = emptyContext()
  for (const item of items) all = joinContexts(all, dotsOf(item))
  return all
}

export const filterWriters = (dots: CausalContext, isKept: (id: ReplicaId) => boolean): CausalContext =>
  mapReplicas(dots, (runs, id) => (isKept(id) ? runs : undefined))

export const withVoids = (ledger: Ledger, voids: CausalContext): Ledger => ({
  ...ledger,
  voids: joinContexts(ledger.voids, voids),
})

export const withoutVoids = (ledger: Ledger, voids: CausalContext): Ledger =>
  hasDots(voids) ? { ...ledger, voids: subtractContexts(ledger.voids, voids) } : ledger

export const voidsOnlyIn = (a: Ledger, b: Ledger): CausalContext => subtractContexts(a.voids, b.voids)

/** Returns the dots that a field lacks. Undefined stands for the fields that no ledger lists. */
export function missingIn({ missing, missingElsewhere }: Ledger, field: string | undefined): CausalContext {
  return (field === undefined ? undefined : missing.get(field)) ?? missingElsewhere
}

/** Returns the dots that at least one field lacks. */
export const missingAnywhere: (ledger: Ledger) => CausalContext = /* @__PURE__ */ memoByIdentity((ledger: Ledger) =>
  [...ledger.missing.values()].reduce(joinContexts, ledger.missingElsewhere),
)

export const hasMissing = (ledger: Ledger): boolean => hasDots(missingAnywhere(ledger))

/** Builds a ledger from the missing dots of some fields, and of all unlisted ones. */
export function ledgerOf(
  voids: CausalContext,
  fields: Iterable<string>,
  missingOf: (field: string | undefined) => CausalContext,
): Ledger {
  const missingElsewhere = missingOf(undefined)
  const listed = Array.from(new Set(fields), field => [field, missingOf(field)] as const)
  return {
    voids,
    missing: new Map(listed.filter(([, dots]) => !sameContexts(dots, missingElsewhere))),
    missingElsewhere,
  }
}

/** The start of the ids that mark rebased or restamped changes (`outbox/common/agreement.ts`). */
export const rewriteName = '~rewritten'

/** The writer name of the void that each dispute adds to the ledger (`outbox/peers/disputes.ts`). */
export const disputeName = '~disputed'

export const disputeVoids = (voids: CausalContext): CausalContext => entriesWithPrefix(voids, `${disputeName}#`)

export const hasRewrite = (voids: CausalContext): boolean =>
  firstReplica(voids, rewriteName as ReplicaId)?.startsWith(rewriteName) === true
