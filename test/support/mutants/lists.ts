// Faults of lists, for elements that are edited and deleted concurrently, or edited before they arrive.

import {
  type AnyCrdt,
  type Facets,
  facetsOf,
  type List,
  type ListOf,
  type ListState,
  list,
  type PnCounter,
  type Scope,
} from 'meldkit'
import { type ListOfOp, type ListOp, listFixture, listOfFixture } from '../arbitraries/list'
import type { Fixture } from '../arbitraries/model'
import { counterFixture } from '../arbitraries/pn-counter'
import { broken, brokenFacets, type Mutant, mutant } from './mutant'

const counters = listOfFixture(counterFixture) as unknown as Fixture<ListOf<PnCounter>, ListOfOp<number>>

/** The join with other seen contexts handed to the children; the list itself looks at them as before. */
function childJoin(change: (join: AnyCrdt['join']) => AnyCrdt['join']): Fixture<ListOf<PnCounter>, ListOfOp<number>> {
  const child = counterFixture.type
  return { ...counters, type: list({ ...child, join: change(child.join) } as PnCounter) }
}

/** The state with pending parts replaced. */
function withPending(state: ListState, parts: Partial<ListState['pending']>): ListState {
  return { ...state, pending: { ...state.pending, ...parts } }
}

export const listMutants: readonly Mutant[] = [
  mutant(
    'early edits are lost',
    'An edit that arrives before its element is dropped.',
    'complete deltas',
    broken(counters, type => ({
      join: (a: ListState, b: ListState, ...rest: [never, never, never]) => withoutPatches(type.join(a, b, ...rest)),
    })),
  ),
  mutant(
    'children joined by the first',
    'The join keeps the local child of an element, so remote edits of it never arrive.',
    'oracle',
    childJoin(
      join => (a, b, seenByA, seenByB, owner) =>
        a === counterFixture.type.bottom ? join(a, b, seenByA, seenByB, owner) : a,
    ),
  ),
  mutant(
    'set in place',
    'A replaced value is inserted behind the old one, which stays, as if nobody had deleted it.',
    'oracle',
    broken(listFixture as Fixture<List<number>, ListOp>, type => ({
      edit(scope: Scope<ListState>) {
        const edit = type.edit(scope)
        return Object.assign(Object.create(edit) as object, {
          set: (index: number, value: number) => edit.insert(index + 1, value),
        })
      },
    })),
  ),
  mutant(
    'clear of the first element only',
    'Removing a key deletes only the first element of its list, so the rest returns with the key.',
    'observed remove',
    broken(listFixture as Fixture<List<number>, ListOp>, type => ({
      clear(state: ListState) {
        const all = type.clear(state)
        const [id] = all.pending.lost.ids
        const [runs] = all.pending.lost.values
        if (id === undefined || runs === undefined) return all
        return withPending(all, { lost: { ids: [id], values: [[runs[0] as number, runs[0] as number]] } })
      },
    })),
  ),
  mutant(
    'undo restores an empty child',
    'Undo reinserts a deleted element without its content.',
    'inverse',
    brokenFacets(counters, type => {
      const child = facetsOf(counterFixture.type)
      const forgetful: Facets<unknown> = {
        ...(child as Facets<unknown>),
        reconcile: () => undefined,
        inverse(scope, ...rest) {
          if (scope.peek() !== counterFixture.type.bottom)
            child.inverse(scope as never, ...(rest as [never, never, never]))
        },
      }
      return type.facetsFrom!(() => forgetful)
    }),
  ),
]

function withoutPatches(state: ListState): ListState {
  return state.pending.patches.length === 0 ? state : withPending(state, { patches: [] })
}
