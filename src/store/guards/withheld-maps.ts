/**
 * Keeps a map private on a server that lacks its read rule, as after a rollback.
 *
 * Servers remember the maps with read rules in their storages, and pass that list to each other. A server *withholds* a
 * listed map that its schema lacks: clients receive no rows of it, and cannot change the stored ones. A weak field
 * counts as a map of its writers.
 */

import { show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import type { FilteredChange } from '../../protocol/base/change-filter'
import type { DataClass } from '../../protocol/base/data-class'
import type { PrivateMap } from '../../runtime/access/private-maps'
import type { StoreOptions } from '../../runtime/options'
import { type Field, type LocalField, labelOf, type Plan } from '../../runtime/plan'
import { logWarning } from '../../runtime/platform'
import { changedRows } from './stored-rows'

interface Server {
  readonly plan: Plan
  readonly options: Pick<StoreOptions, 'authorize' | 'rules'>
}

export interface WithheldMap {
  readonly of: DataClass | 'strong' | 'weak'
  readonly name: string
}

const idOf = (field: Field): PrivateMap => `${(field as LocalField).of ?? field.datum.guarantee}/${field.name}`

/** Rules apply only together with `authorize`. */
export const ruledFields = ({ plan, options }: Server): readonly Field[] =>
  plan.fields.filter(({ label }) => options.authorize && options.rules?.readers?.has(label))

export const ruledMaps = (server: Server): readonly PrivateMap[] => ruledFields(server).map(idOf)

/** Returns true if a server has made a map public: its schema shows the map, and there is no read rule. */
export function isPublished(server: Server, map: PrivateMap): boolean {
  const isMap = ({ type, datum }: Field) => type.isKeyed || datum.guarantee === 'weak'
  const isShown = server.plan.fields.some(field => idOf(field) === map && isMap(field) && !field.isRemoved)
  return isShown && !ruledMaps(server).includes(map)
}

export function withheldAmong(server: Server, maps: readonly PrivateMap[]): readonly WithheldMap[] {
  const ruled = ruledMaps(server)
  return maps.flatMap(map => {
    const [, of, name] = /^(eventual|causal|strong|weak)\/(.+)$/s.exec(map) ?? []
    return name === undefined || ruled.includes(map) || isPublished(server, map) ? [] : ({ of, name } as WithheldMap)
  })
}

/** Rejects a change of a stored row. A new key is accepted like any unknown data, so open pages lose no new rows. */
export function withheldProblem(change: FilteredChange, withheld: readonly WithheldMap[]): string | undefined {
  const changesRow = (name: string): boolean =>
    change.stored?.(name).some(map => changedRows(map).some(row => row.before !== row.type.bottom)) ?? true
  const map = withheld.find(
    ({ of, name }) => of === change.of && change.data.includes(name) && (of === 'strong' || changesRow(name)),
  )
  return map && `The rows of ${show(map.name)} are private, and the server's schema lacks this map and its rules.`
}

/** All rooms of a server share their rules, and so one warning. */
const logged = /* @__PURE__ */ memoByIdentity((_: object) => new Set<PrivateMap>())

export function logPublished({ plan, options }: Server, map: PrivateMap): void {
  const maps = logged(options.rules ?? options)
  if (maps.has(map)) return
  maps.add(map)
  logWarning(
    `Store: the map ${show(labelOf(plan, map.slice(map.indexOf('/') + 1)))} had a read rule, and this server has ` +
      'none. Its rows are public now. To keep them private, pass authorize and rules with a read rule for it.',
  )
}
