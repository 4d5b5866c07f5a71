/**
 * Lists whose elements are replicated types. Deleting an element deletes all of its content.
 */

import { hasSeen } from '../../../clocks/causal-context'
import { compareDots, counterMax } from '../../../clocks/dot'
import type { Reader } from '../../../codec/format'
import type { AnyCrdt, Crdt, Edit, Scope, Seen, Value } from '../../contract'
import { isStruct } from '../../shape'
import type { ContentKind, ElementRules } from '../content'
import { sequenceWithoutHistory } from '../history'
import { sequenceParts } from '../sequence-parts'
import { dotAtIndex } from '../span-tree'
import type { Patch } from '../state'
import { checkIndex, checkRange, deleteItems, elementScope, insertItems, type ListState } from './list-edit'
import { listOfFacets } from './list-of-facets'
import {
  forgetPatches,
  joinEdits,
  joinedAbsent,
  joinedFresh,
  joinPendingPatches,
  keepAsPatches,
  mapElements,
  patchesSince,
  patchPlaced,
  placePatches,
  replaceContent,
} from './list-patches'
import { joinRevivedChildren } from './list-revivals'
import { type Items, viewOfChildren } from './list-view'

/** The methods that edit a `list(child)` inside a change. */
export interface ListOfEdit<ChildEdit> {
  /** The current number of elements. */
  readonly length: number
  /** Inserts an empty element at `index`, and returns its edit methods. */
  insert(index: number): ChildEdit
  /** Appends an empty element, and returns its edit methods. */
  push(): ChildEdit
  /** Returns the edit methods of the element at `index`. They stay bound to that element if its index changes. */
  at(index: number): ChildEdit
  /** Deletes `count` elements, starting at `index`. Default count: 1. */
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
const methods: ListOfEdit<unknown> & ThisType<ListOfEdit<unknown> & Open> = {
  get length() {
    return this.scope.peek().root.visible
  },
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
  delete(index, count = 1) {
    checkRange('delete', index, count, this.length)
    deleteItems(this.scope, index, count)
  },
  clear() {
    deleteItems(this.scope, 0, this.length)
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

/** Reads and validates patches. Canonical states have no empty ones. */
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

function rulesOf(child: AnyCrdt): ElementRules<Items> {
  const nothing: unknown = child.bottom
  const join = (a: unknown, b: unknown, seenByA: Seen, seenByB: Seen): unknown =>
    child.join(a, b, seenByA, seenByB, null) as unknown
  // The kind of a record differs between versions; its causal fields are cleared in all of them.
  const clear = (delta: unknown): unknown => (child.kind === 'causal' || isStruct(child) ? child.clear(delta) : nothing)
  return {
    joinEdits,
    joinRevivedChildren,
    joinPendingPatches,
    joinedFresh,
    joinedAbsent,
    patchPlaced,
    placePatches,
    keepAsPatches,
    forgetPatches,
    replaceContent,
    patchesSince,
    nothing,
    patch(content, at, delta, seenByA, seenByB) {
      const next = join(content[at], delta, seenByA, seenByB)
      return next === content[at] ? content : withItem(content, at, next)
    },
    joinPatches: join,
    join(a, from, b, bFrom, length, seenByA, seenByB) {
      let isSame = true
      const joined = Array.from({ length }, (_, i) => {
        const next = join(a[from + i], b[bFrom + i], seenByA, seenByB)
        isSame &&= next === a[from + i]
        return next
      })
      return isSame ? null : joined
    },
    since(newer, at, older, olderAt, gap) {
      const delta: unknown = child.since(newer[at], older === null ? nothing : older[olderAt], gap)
      return delta === nothing ? undefined : delta
    },
    holding: state => [state],
    blank: length => Array.from({ length }, () => nothing),
    clearPatches: (patches, deleted) =>
      patches
        .filter(({ id, counter }) => !hasSeen(deleted, id, counter))
        .map(({ id, counter, delta }) => ({ id, counter, delta: clear(delta) }))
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

function withItem(items: Items, at: number, item: unknown): Items {
  const copy = items.slice()
  copy[at] = item
  return copy
}

/** Maps the state of each child. Returns `state` itself if none changes. */
function mapStates(state: ListState, change: (held: unknown) => unknown): ListState {
  return mapElements(state, items => {
    const changed = items.map(change)
    return changed.every((item, i) => item === items[i]) ? items : changed
  })
}
