/**
 * The product of several types: a tuple of their states, each joined by its own rule.
 *
 * Structs and the rows of an `orMap` are products. Source: Almeida, Shoker & Baquero, "Delta State Replicated Data
 * Types" (JPDC 2018), section 4.
 */

import type { CausalContext } from '../clocks/causal-context'
import { buildingBlock, composite } from './block'
import { type AnyCrdt, type Crdt, keepsShared, type Scope, scopeAt } from './contract'

/** The states of a product's children, in order. If all are empty, it is the product's `bottom` object. */
export type ProductState = readonly unknown[]

/** The members of a product type, except for its identity, view and mutators. */
export type ProductParts = Omit<
  Crdt<ProductState, unknown, unknown>,
  'tag' | 'version' | 'kind' | 'children' | 'view' | 'edit' | 'facets'
>

/**
 * Creates the join, codec and other shared members of a tuple of types. Each operation visits every child.
 *
 * @example
 * ```ts
 * import { enableWinsFlag, pnCounter } from 'meldkit'
 * import { productParts } from 'meldkit/types'
 *
 * productParts([pnCounter(), enableWinsFlag()]).bottom.length // => 2
 * ```
 */
export function productParts(children: readonly AnyCrdt[]): ProductParts {
  const bottom: ProductState = children.map(child => child.bottom as unknown)
  /** Computes each part with `next`. Reuses `keep` or `bottom` if the result equals it. */
  const build = (keep: ProductState, next: (child: AnyCrdt, i: number) => unknown): ProductState => {
    const parts = children.map(next)
    return same(parts, keep) ? keep : same(parts, bottom) ? bottom : parts
  }
  return composite<ProductParts>('tuple', {
    parts: children,
    ...buildingBlock('product', bottom),
    join(a, b, seenByA, seenByB, owner) {
      if (a === b && keepsShared(seenByA, seenByB)) return a
      // Most deltas touch one part, so copy only at the first difference.
      let joined: unknown[] | undefined
      for (let i = 0; i < children.length; i++) {
        if (a[i] === bottom[i] && b[i] === bottom[i]) continue
        const part = (children[i] as AnyCrdt).join(a[i], b[i], seenByA, seenByB, owner) as unknown
        if (part === a[i]) continue
        joined ??= a.slice()
        joined[i] = part
      }
      return joined === undefined ? a : same(joined, b) ? b : same(joined, bottom) ? bottom : joined
    },
    clear: state => build(bottom, (child, i) => child.clear(state[i])),
    alive: state => children.some((child, i) => child.alive(state[i])),
    compact: (state, horizon) => build(state, (child, i) => child.compact(state[i], horizon)),
    since: (newer, older, gap) => build(bottom, (child, i) => child.since(newer[i], older[i], gap)),
    ...(children.every(child => child.at) && {
      at: (state: ProductState, seen: CausalContext, isExact: boolean) =>
        build(bottom, (child, i) => child.at?.(state[i], seen, isExact)),
      remembersAll: (state: ProductState) => children.every((child, i) => child.remembersAll?.(state[i]) === true),
      selects: children.every(child => child.selects),
    }),
    ...(children.some(child => child.withoutHistory) && {
      withoutHistory: (state: ProductState) =>
        build(state, (child, i) => (child.withoutHistory === undefined ? state[i] : child.withoutHistory(state[i]))),
    }),
    write(writer, state) {
      writer.beginTuple()
      for (let i = 0; i < children.length; i++) (children[i] as AnyCrdt).write(writer, state[i])
      writer.end()
    },
    read: reader => reader.tuple(() => build(bottom, child => child.read(reader))),
  })
}

/**
 * Creates the scope for child `i` of a product. `others` fills the rest of each delta, and is usually the product's
 * `bottom`.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { type PnCounterState, type ProductState, partScope, productParts, type Scope } from 'meldkit/types'
 *
 * const { bottom } = productParts([pnCounter(), pnCounter()])
 * const first = (scope: Scope<ProductState>) => pnCounter().edit(partScope(scope, bottom, 0) as Scope<PnCounterState>)
 * ```
 */
export function partScope(scope: Scope<ProductState>, others: ProductState, i: number): Scope<unknown> {
  return scopeAt(scope, { others, i }, partAt, deltaAt, withPart)
}

interface Position {
  readonly others: ProductState
  readonly i: number
}

function partAt(state: ProductState, { i }: Position): unknown {
  return state[i]
}

function deltaAt(delta: unknown, at: Position): ProductState {
  return withPart(at.others, delta, at)
}

function withPart(state: ProductState, part: unknown, { i }: Position): ProductState {
  const whole = state.slice()
  whole[i] = part
  return whole
}

function same(a: ProductState, b: ProductState): boolean {
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
