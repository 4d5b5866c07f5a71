/**
 * Makes an edge wait for its maps with row rules. Those rules would take a row that it lacks for a new one. So it loads
 * the maps whole, and leaves their changes with its clients until it has them.
 */

import { contextLeq } from '../../../clocks/causal-context'
import type { DataClass } from '../../base/data-class'
import { confirmedOf, followerOf, isFollower } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { rowsHooks } from '../../kernel/row-hooks'
import type { Entry } from '../../state/entry'
import { hasSomeRows } from '../../state/partial-state'
import { namesHeld } from '../../sync/core/leaf-fields'
import type { Inbound, OutboxSettings } from './settings'

/** Returns true if an edge has yet to load a map with row rules, or its parent. */
export function lacksRuledMaps(context: StepContext, { options }: OutboxSettings, of: DataClass): boolean {
  const { ruledMaps = [] } = options
  return isFollower(context) && ruledMaps.some(map => map.of === of && !isLoaded(context, of, map.name))
}

export function changesRuledMap({ settings, of }: Inbound, { delta }: Entry): boolean {
  const { ruledMaps = [] } = settings.options
  return namesHeld(settings[of].type, delta.state).some(name => ruledMaps.some(map => map.name === name))
}

function isLoaded(context: StepContext, of: DataClass, map: string): boolean {
  const rows = rowsHooks(context)
  // Its storage may be from a run without these rules, or its server may send single rows.
  if (hasSomeRows(context, of, map)) return rows?.hasAllRows(context, of, map) === true
  const { isUpstreamEmpty, unverified } = followerOf(context, of)
  // The first download takes effect in one step, so any change or patch from a server shows that it has arrived.
  const hasChanges = !contextLeq(confirmedOf(context, of).seen, unverified)
  return hasChanges || isUpstreamEmpty || rows?.hasPatch(context, of) === true
}
