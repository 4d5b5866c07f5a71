// Faults of immutability: objects that a version shares with the application, and deltas that depend on a layout.

import { type DotFun, type Json, liveEntries, type Scope } from 'meldkit'
import { memoByIdentity } from '../../../src/core/base/memo'
import { overwrite } from '../../../src/types/dot-fun'
import { deleteItems, type ListState } from '../../../src/types/sequences/list/list-edit'
import { pathAt, spanAt } from '../../../src/types/sequences/span-tree'
import { listFixture } from '../arbitraries/list'
import { presenceFixture } from '../arbitraries/presence'
import { lwwFixture, mvFixture } from '../arbitraries/registers'
import { broken, brokenFacets, type Mutant, mutant } from './mutant'

type Writes = DotFun<Json>

class Box {
  constructor(readonly value: unknown) {}
}

export const immutabilityMutants: readonly Mutant[] = [
  mutant(
    'map that is only frozen',
    'Presence is a frozen native Map, whose set and delete still work.',
    'read-only views',
    broken(presenceFixture, type => ({
      view: memoByIdentity((state: Writes) => Object.freeze(new Map(type.view(state)))),
    })),
  ),
  mutant(
    'view with the stored bytes',
    'Readers get the arrays of the state, so a write to one changes what is saved.',
    'private bytes',
    broken(mvFixture, () => ({
      view: memoByIdentity((state: Writes) => Object.freeze(liveEntries(state).map(entry => entry.value))),
    })),
  ),
  mutant(
    'mutator that keeps its argument',
    'A register stores the object of its caller.',
    'copied arguments',
    broken(lwwFixture, () => ({
      edit: (scope: Scope<Writes>) => ({ set: (value: Json) => overwrite(scope, value, scope.stamp) }),
    })),
  ),
  mutant(
    'reconcile that keeps its argument',
    'A register stores the object that was passed to reconcile.',
    'copied content',
    brokenFacets(lwwFixture, () => ({ reconcile: (scope, next) => overwrite(scope, next as Json, scope.stamp) })),
  ),
  mutant(
    'bytes without a draft',
    'The view is a class instance, which has no draft, so a recipe edits the bytes of the old version.',
    'drafted bytes',
    broken(lwwFixture, type => ({ view: memoByIdentity((state: Writes) => new Box(type.view(state))) })),
  ),
  mutant(
    'write that depends on decoding',
    'A register skips a dot after it was decoded.',
    'equal deltas',
    broken(lwwFixture, type => {
      const decoded = new WeakSet<object>()
      return {
        read(reader) {
          const state = type.read(reader)
          if (state.length > 0) decoded.add(state)
          return state
        },
        edit(scope: Scope<Writes>) {
          if (decoded.has(scope.peek())) scope.take()
          return type.edit(scope)
        },
      }
    }),
  ),
  mutant(
    'deletion by chunks',
    'Clearing a list takes one dot for each chunk, and equal lists have different chunks.',
    'large states',
    broken(listFixture, type => ({
      edit: (scope: Scope<ListState>) =>
        Object.assign(type.edit(scope), {
          clear() {
            while (scope.peek().root.visible > 0) deleteItems(scope, 0, spanAt(pathAt(scope.peek().root, 0)).length)
          },
        }),
    })),
  ),
]
