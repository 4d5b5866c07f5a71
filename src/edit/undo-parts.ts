/**
 * Finds a text in the snapshots of an undo step, and remembers the texts that an editor has already reverted there.
 */

import { highestOf } from '../clocks/causal-context'
import type { Dot } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import { withItem } from '../core/collections/arrays'
import type { StoreField } from '../guarantees/eventual/handle'
import type { Path } from '../replica/cursors'
import { type Restored, shownState } from '../types/contract'
import { reasonsOf } from '../types/reasons'
import type { StructState } from '../types/struct'
import type { FieldEdit, Snapshot } from './undo-state'

/** A path with the ids of list elements and the stored names of fields. It names the same text in every version. */
export type StablePath = readonly (Path[number] | Dot)[]

/** Returns the struct that holds a field, as a snapshot shows it. */
export function structOf({ context, place }: StoreField, { state }: Snapshot): StructState {
  const type = context.plan[place.of]
  return shownState(type, withItem(type.bottom, place.at, state))
}

/** Returns undefined if a row on the path does not exist. */
export function stablePathOf({ context, place }: StoreField, struct: StructState, path: Path): StablePath | undefined {
  const stable: StablePath[number][] = []
  let part = reasonsOf(context.plan.shown[place.of]).part?.(struct, place.label)
  for (const step of path) {
    if (!part) return undefined
    const [type, state] = part
    part = reasonsOf(type).part?.(state, step)
    const slot = type.lens?.slots?.find(({ label, isRemoved }) => label === step && !isRemoved)
    if (part) stable.push(slot?.name ?? reasonsOf(type).elements?.idAt(state, step as number) ?? step)
  }
  return part && stable
}

/** Returns the state at a path, or undefined if a row on the path does not exist. */
export function stateAt({ context, place }: StoreField, struct: StructState, path: StablePath): unknown {
  let part = reasonsOf(context.plan.shown[place.of]).part?.(struct, place.label)
  for (const step of path) {
    if (!part) return undefined
    const [type, state] = part
    const reasons = reasonsOf(type.lens?.slots ? type.lens.stored : type)
    part = reasons.elements ? reasons.elements.find(state, step) : reasons.part?.(state, step as Path[number])
  }
  return part?.[1]
}

// The reverted texts of an edit are numbered entries among the history's restored dots, and are saved with those. Real
// replica ids contain no "@", so the entries cannot collide with writes.

function entryName({ writer, before, after }: FieldEdit, index: number): Dot {
  const id = `@${writer}@${highestOf(before.seen, writer)}-${highestOf(after.seen, writer)}`
  return { id: id as ReplicaId, counter: index }
}

/** Returns the paths of the texts in which editors have reverted an edit. */
export function revertedPaths(edit: FieldEdit, { find }: Pick<Restored, 'find'>): StablePath[] {
  const paths: StablePath[] = []
  for (;;) {
    const name = entryName(edit, paths.length)
    const { id } = find(name)
    if (id === name.id) return paths
    paths.push(JSON.parse(id.slice(1)))
  }
}

export function addRevertedPath(edit: FieldEdit, restored: Restored, path: StablePath): void {
  const name = entryName(edit, revertedPaths(edit, restored).length)
  restored.note(name, { id: `@${JSON.stringify(path)}` as ReplicaId, counter: 0 }, true)
}
