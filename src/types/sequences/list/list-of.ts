/**
 * Lists whose elements are replicated types. Deleting an element deletes all of its content.
 */

import { compareDots, counterMax } from '../../../clocks/dot'
import type { Reader } from '../../../codec/format'
import type { AnyCrdt, Crdt, Edit, Scope, Value } from '../../contract'
import { isStruct } from '../../shape'
import type { ContentKind } from '../content'
import { hasDot } from '../dots'
import { sequenceWithoutHistory } from '../history'
import { sequenceParts } from '../sequence-parts'
import { dotAtIndex } from '../span-tree'
import type { Patch } from '../state'
import { checkIndex, type Extending, elementScope, insertItems, type ListState, listMethods } from './list-edit'
import { listOfFacets } from './list-of-facets'
import {
  type ChildRules,
  joinEdits,
  joinedAbsent,
  joinedBoth,
  joinedFresh,
  joinPendingPatches,
  joinRevivedChildren,
  keepAsPatches,
  mapStates,
  patchesSince,
  placePatches,
  replaceContent,
  takePatches,
} from './list-patches'
import { type Items, viewOfChildren } from './list-view'

/** The methods that edit a `list(child)` inside a change. */
export interface ListOfEdit<ChildEdit> {
  /** The length of the list: its current number of items. */
  readonly length: number
  /** Inserts an empty item into the list at `index`, and returns its edit methods. */
  insert(index: number): ChildEdit
  /** Adds an empty item to the end of the list, and returns its edit methods. */
  push(): ChildEdit
  /** Returns the methods that update the list's item at `index`. They stay bound to it if its index changes. */
  at(index: number): ChildEdit
  /** Deletes `count` items from the list, starting at `index`. Default count: 1. */
  delete(index: number, count?: number): void
  /** Deletes all elements. */
  clear(): void
}

/** The type that {@link list} returns for elements of a replicated type. */
export interface ListOf<Child extends AnyCrdt>
  extends Crdt<ListState, readonly Value<Child>[], ListOfEdit<Edit<Child>>, 'causal'> {}

export function listOfChildren<Child extends AnyCrdt>(child: Child): ListOf<Child> {
  const view = viewOfChildren(child)
  const parts = sequenceParts(childContent(child))
  return {
    ...parts,
    compact: (state, horizon) => mapStates(parts.compact(state, horizon), held => child.compact(held, horizon)),
    withoutHistory: state => mapStates(sequenceWithoutHistory(state), held => child.withoutHistory?.(held) ?? held),
    tag: 'list',
    version: 1,
    kind: 'causal',
    children: [['', child]],
    withChild: listOfChildren,
    view: state => view(state.root) as readonly Value<Child>[],
    edit(scope) {
      const open: { readonly __proto__: object } & Open = { __proto__: methods, scope, child }
      return open as unknown as ListOfEdit<Edit<Child>>
    },
    facetsFrom: facetsOf => listOfFacets(child, view, facetsOf),
  }
}

interface Open {
  readonly scope: Scope<ListState>
  readonly child: AnyCrdt
}

/** A shared prototype, because an edit object is created for every change. */
const methods: Extending<typeof listMethods, ListOfEdit<unknown>, Open> = {
  __proto__: listMethods,
  insert(index) {
    const { scope, child } = this
    checkIndex('insert', index, this.length)
    const counter = insertItems(scope, index, [child.bottom])
    return child.edit(elementScope(scope, child, { id: scope.writer, counter })) as unknown
  },
  push() {
    return this.insert(this.length)
  },
  at(index) {
    const { scope, child } = this
    checkIndex('at', index, this.length - 1)
    return child.edit(elementScope(scope, child, dotAtIndex(scope.peek(), index))) as unknown
  },
}

function childContent(child: AnyCrdt): ContentKind<Items> {
  return {
    rules: rulesOf(child),
    join: contents => contents.flat(1),
    write: (writer, states) => writer.list(states, state => child.write(writer, state)),
    read(reader, length) {
      const states: Items = reader.list(() => child.read(reader) as unknown)
      if (states.length !== length) reader.refuse(`${length} children`, states.length)
      return states
    },
  }
}

/** Reads and validates patches, the deltas of single elements. Canonical states have no empty ones. */
function readPatches(child: AnyCrdt, reader: Reader): Patch[] {
  let last: Patch | undefined
  const patches = reader.list(() =>
    reader.tuple(() => {
      const patch = { id: reader.id(), counter: reader.uint(), delta: child.read(reader) as unknown }
      if (patch.delta === child.bottom) reader.refuse('a patch that is not empty', 0, 'non-canonical')
      if (patch.counter < 1 || patch.counter > counterMax || (last !== undefined && compareDots(last, patch) >= 0))
        reader.refuse('patches in ascending order', patch.counter)
      last = patch
      return patch
    }),
  )
  if (patches.length === 0) reader.refuse('at least one patch', 0, 'non-canonical')
  return patches
}

function rulesOf(child: AnyCrdt): ChildRules {
  const nothing: unknown = child.bottom
  // A struct's `kind` depends on its fields, so it can differ between schema versions. All must clear it alike.
  const clear = (delta: unknown): unknown => (child.kind === 'causal' || isStruct(child) ? child.clear(delta) : nothing)
  return {
    joinEdits,
    joinRevivedChildren,
    joinPendingPatches,
    joinedFresh,
    joinedAbsent,
    joinedBoth,
    placePatches,
    keepAsPatches,
    takePatches,
    replaceContent,
    patchesSince,
    child,
    join: (a, b, seenByA, seenByB) => child.join(a, b, seenByA, seenByB, null),
    since([newer], older, gap) {
      const delta: unknown = child.since(newer, older ? older[0] : nothing, gap)
      return delta === nothing ? undefined : [delta]
    },
    blank: length => Array.from({ length }, () => nothing),
    clearPatches: (patches, deleted) =>
      patches
        .filter(patch => !hasDot(deleted, patch))
        .map(patch => ({ ...patch, delta: clear(patch.delta) }))
        .filter(({ delta }) => delta !== nothing),
    writePatches: (writer, patches) =>
      writer.list(patches, ({ id, counter, delta }) =>
        writer.tuple(() => {
          writer.id(id)
          writer.uint(counter)
          child.write(writer, delta)
        }),
      ),
    readPatches: reader => readPatches(child, reader),
  }
}
