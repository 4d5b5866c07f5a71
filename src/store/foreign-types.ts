/** Refuses the types of another version of Meldkit. A store could not rebase their changes, and would lose edits. */

import { emptyReplicaMap } from '../clocks/replica-map'
import { show } from '../core/base/error'
import { checkSameBuild } from '../core/base/package-copy'
import { emptyChamp } from '../core/collections/champ'
import type { AnyCrdt } from '../types/contract'
import { emptyDotFun } from '../types/dot-fun'

/** Throws if a type or one of its parts comes from another version. */
export function checkOwnType(label: string, type: AnyCrdt): void {
  checkSameBuild(label, type, type.block === undefined && hasForeignBottom(type))
  // The parts of a product need not be whole types.
  for (const [, child] of type.children ?? []) checkOwnType(label, child)
}

/** Types without a mark are custom or old. An old one has an empty state that equals ours, but is another object. */
function hasForeignBottom({ tag, bottom }: AnyCrdt): boolean {
  const isCopy = (state: unknown, ours: object): boolean => state !== ours && show(state) === show(ours)
  if (/^(register|presence|(lww|mv|max|min)Register|(en|dis)ableWinsFlag)$/.test(tag))
    return isCopy(bottom, emptyDotFun())
  if (/^(g|pn|resettable|bounded)Counter$/.test(tag)) return isCopy(bottom, emptyReplicaMap())
  // The state of a sequence has a `floor` in every version.
  return [bottom].flat().some(part => isCopy(part, emptyChamp()) || isCopy(part?.floor, emptyReplicaMap()))
}
