/** Meldkit's goals: an upper limit on a figure, or on its ratio to another figure. */
import { peers } from '../peers'

/** Returns the figure in a column, for the checked row or for a peer. */
export type Lookup = (column: string, peer?: string) => number | undefined

export interface Goal {
  readonly text: string
  readonly limit: number
  /** The Meldkit adapter that it applies to. Default: all. */
  readonly peer?: string
  /** Returns undefined if the run lacks a needed figure. */
  readonly of: (lookup: Lookup) => number | undefined
}

/** A limit on the figure itself. */
export function atMost(column: string, limit: number, text: string): Goal {
  return { text, limit, of: lookup => lookup(column) }
}

/** The ratio to one peer. */
export function ratio(column: string, peer: string, limit: number, text: string): Goal {
  return {
    text,
    limit,
    of: lookup => quotient(lookup(column), lookup(column, peer)),
  }
}

/** The ratio to the fastest of some peers. */
export function ratioToBest(column: string, rivals: readonly string[], limit: number, text: string): Goal {
  return {
    text,
    limit,
    of: lookup => {
      const best = Math.min(...rivals.map(peer => lookup(column, peer) ?? Number.POSITIVE_INFINITY))
      return quotient(lookup(column), Number.isFinite(best) ? best : undefined)
    },
  }
}

/** The largest ratio among pairs of figures of a row. */
export function growth(pairs: readonly (readonly [large: string, small: string])[], limit: number, text: string): Goal {
  return {
    text,
    limit,
    of: lookup => {
      const worst = Math.max(...pairs.map(([large, small]) => quotient(lookup(large), lookup(small)) ?? Number.NaN))
      return Number.isNaN(worst) ? undefined : worst
    },
  }
}

/** Restricts a goal to one Meldkit adapter. */
export const only = (peer: string, goal: Goal): Goal => ({ ...goal, peer })

/** All other CRDT libraries. */
export const otherCrdts: readonly string[] = peers.filter(({ kind }) => kind === 'crdt').map(({ name }) => name)

function quotient(ours: number | undefined, theirs: number | undefined): number | undefined {
  return ours === undefined || theirs === undefined ? undefined : ours / theirs
}
