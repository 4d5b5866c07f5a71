/** Presents the room before and after an incoming change, as the versions that `protocol/selection/` reads. */

import { getOrAdd } from '../../core/base/objects'
import type { WithSelections } from '../../guarantees/strong/selections/state'
import type { FilteredChange } from '../../protocol/base/change-filter'
import { hasField, isHidden } from '../../protocol/base/field-set'
import { withPartialMaps } from '../../protocol/base/pseudo-fields'
import { contentOf } from '../../protocol/partial-sync/fields'
import type { WithRows } from '../../protocol/partial-sync/state'
import type { Indexes } from '../../protocol/selection/search'
import { type Cells, liveRow, type MapInfo, type Version } from '../../protocol/selection/version'
import type { NodeState } from '../../protocol/state/node-state'
import { lacksOf } from '../../protocol/state/partial-state'
import type { Field, LocalField, Plan } from '../../runtime/plan'
import { behindView } from '../../types/champ-view'
import { hasValidator } from './invalid-values'

/** Returns true if a node holds all of a field. */
export function holdsWhole(node: NodeState, plan: Plan, field: Field): boolean {
  const { of, name } = field as LocalField
  if (of === undefined) return !isHidden(node.partial.lacks, name)
  return !hasField(withPartialMaps(lacksOf(node, { of, type: plan[of] }), of), name)
}

/** Returns the indexes with which a node serves a map, once a client has asked for rows. */
export function indexesIn(node: NodeState & Partial<WithRows & WithSelections>, map: Field): Indexes | undefined {
  const { of, key } = map as LocalField
  return of === undefined ? node.selected?.get(key)?.selector : node.rows?.selectors[of]
}

export interface RoomVersions {
  readonly before: Version
  /** Has the rows after the change. Its `field` still returns the old values, so no change can allow itself. */
  readonly after: Version
}

/**
 * @param onRead receives the stored name of each field whose value is read.
 * @param earlier supplies the old content of the fields that the change leaves alone.
 */
export function versionsAround(
  change: FilteredChange,
  { plan, isWhole }: { readonly plan: Plan; readonly isWhole: (field: Field) => boolean },
  onRead: (name: string) => void,
  earlier: FilteredChange,
): RoomVersions {
  const declared = (name: string): Field => plan.fields.find(each => each.name === name) as Field
  const sourceOf = (name: string): FilteredChange => (change.data.includes(name) ? change : earlier)
  const lookUp = cached(name => {
    if (!isWhole(declared(name))) return undefined
    const { before, stored } = sourceOf(name)
    return { value: before?.(name), state: hasValidator(declared(name).type) ? stored?.(name)[0]?.before : undefined }
  })
  const field: Version['field'] = name => {
    onRead(name)
    return lookUp(name)
  }
  const infoOf = cached(name => infoOfMap(declared(name), change.before?.(name) as object))
  return {
    before: { field, infoOf, cellsOf: cached(name => sourceOf(name).stored?.(name)[0]?.before as Cells) },
    after: { field, infoOf, cellsOf: cached(name => change.stored?.(name)[0]?.after as Cells) },
  }
}

function cached<Result>(compute: (name: string) => Result): (name: string) => Result {
  const known = new Map<string, Result>()
  return name => getOrAdd(known, name, () => compute(name))
}

function infoOfMap({ name, type, datum }: Field, value: object): MapInfo {
  const show = behindView(value)?.show as MapInfo['show']
  // A strong change replaces the whole row, so it cannot restore a deleted one.
  const rowIn: MapInfo['rowIn'] = (cell, key) =>
    datum.guarantee === 'strong' ? liveRow(info, cell, key) : contentOf(show, key, cell)
  const info: MapInfo = { name, shownType: type, show, rowIn }
  return info
}
