/**
 * Two versions of a schema for a type under test: one declares it as a field, the other does not.
 */

import { memoByIdentity } from '../../core/base/memo'
import type { AnyCausalCrdt, AnyCrdt, Schemas } from '../../types/contract'
import { lwwRegister } from '../../types/lww-register'
import { type OrMapEdit, orMap } from '../../types/or-map'
import { list } from '../../types/sequences/list/list'
import type { ListOfEdit } from '../../types/sequences/list/list-of'
import { movableList } from '../../types/sequences/list/movable-list'
import { tree } from '../../types/sequences/tree/tree'
import type { TreeEdit } from '../../types/sequences/tree/tree-edit'
import type { NodeId } from '../../types/sequences/tree/tree-moves'
import type { TreeView } from '../../types/sequences/tree/tree-view'
import { layoutOf, outlineOf } from '../../types/shape'
import { openStruct, struct } from '../../types/struct'
import { allTypes } from '../../types/versions/all-types'
import { commonLeaf, rebuild } from '../../types/versions/catalog'
import { translatorOf } from '../../types/versions/translator'
import { schemasWith } from '../../types/versions/version-reader'

/** The mutators of the record that gains or loses `field`. */
export interface RowEdit {
  readonly before: { set(value: number): void }
  readonly field: unknown
}

type RowValue = { readonly before: number; readonly field: unknown }

/** The location of the record in a schema. A key identifies one row. */
interface Position {
  readonly name: string
  readonly needsCausal: boolean
  around(row: AnyCrdt): AnyCrdt
  rows(view: unknown): readonly (readonly [key: unknown, row: RowValue])[]
  /** Adds a row if the key is undefined. */
  at(edit: unknown, key: unknown): RowEdit
  remove?(edit: unknown, key: unknown): void
}

const byIndex = {
  rows: (view: readonly RowValue[]) => [...view.entries()],
  at: (edit: ListOfEdit<RowEdit>, index?: number) => (index === undefined ? edit.push() : edit.at(index)),
  remove: (edit: ListOfEdit<RowEdit>, index: number) => edit.delete(index),
}

const positions: readonly Position[] = [
  {
    name: 'at the top',
    needsCausal: false,
    around: row => row,
    rows: (view: RowValue) => [[0, view]],
    at: (edit: RowEdit) => edit,
  },
  {
    name: 'in a map',
    needsCausal: true,
    // As at the root of a store.
    around: (row: AnyCausalCrdt) => openStruct({ rows: orMap(row) }),
    rows: (view: { rows: ReadonlyMap<string, RowValue> }) => [...view.rows],
    at: ({ rows }: { rows: OrMapEdit<RowEdit> }, key?: string) => rows.at(key ?? `row ${rows.size}`),
    remove: ({ rows }: { rows: OrMapEdit<RowEdit> }, key: string) => rows.delete(key),
  },
  { name: 'in a list', needsCausal: false, around: list, ...byIndex },
  { name: 'in a movable list', needsCausal: true, around: movableList, ...byIndex },
  {
    name: 'in a tree',
    needsCausal: true,
    around: tree,
    rows: (view: TreeView<RowValue>) => view.roots.map(({ id, value }) => [id, value]),
    at: (edit: TreeEdit<RowEdit>, id?: NodeId) => edit.at(id ?? edit.create(null)),
    remove: (edit: TreeEdit<RowEdit>, id: NodeId) => edit.delete(id),
  },
]

/** One version of a program. */
export interface Program {
  readonly type: AnyCrdt
  readonly schemas: Schemas
}

/** The versions with and without the field. */
export interface VersionPair {
  readonly position: Position
  readonly wide: Program
  readonly narrow: Program
}

/** Returns a pair for each position that the kind of the type allows. */
export const versionPairs: (field: AnyCrdt) => readonly VersionPair[] = /* @__PURE__ */ memoByIdentity(
  (field: AnyCrdt) =>
    positions
      .filter(({ needsCausal }) => !needsCausal || field.kind === 'causal')
      .map(position => {
        // `before` and `later` sort on either side of `field`, so removing it shifts a position in the encoding.
        const shared = { before: lwwRegister(0), later: lwwRegister(0) }
        const wide = position.around(struct({ ...shared, field }))
        const narrow = position.around(struct(shared))
        const program = (type: AnyCrdt, other: AnyCrdt): Program => {
          const translator = translatorOf(allTypes, [type, ...customTypesIn(field)])
          return { type, schemas: schemasWith([layoutOf(other)], () => translator) }
        }
        return { position, wide: program(wide, narrow), narrow: program(narrow, wide) }
      }),
)

/** A program is given only the types that it cannot rebuild from a peer's description of the schema. */
function customTypesIn(type: AnyCrdt): readonly AnyCrdt[] {
  return rebuild(allTypes, outlineOf(type), shape => commonLeaf(allTypes, shape)) === undefined
    ? [type]
    : type.children.flatMap(([, child]) => customTypesIn(child))
}
