// Counts the windows of a selection again, by testing every row. The protocols only update their counts.

import { champEntries } from '../../../src/core/collections/champ'
import { compareIn, type Filter, isSameCut, matches, rankOf } from '../../../src/protocol/selection/filter'
import { testableFilter } from '../../../src/protocol/selection/filter-set'
import { mayRead, type Rights } from '../../../src/protocol/selection/rights'
import type { Selection } from '../../../src/protocol/selection/selection'
import { liveRow, type Version } from '../../../src/protocol/selection/version'

/** The maps of a version. */
export type Rows = Omit<Version, 'field'>

/** Returns true if each window that the selection has counted has the right cut. */
export function hasTrueCuts(rows: Rows, { filters, counts, rights }: Selection): boolean {
  return filters.every(
    filter =>
      !counts.has(filter.id) ||
      isSameCut(filter.cut, trueCut(rows, rights, testableFilter(rows.infoOf(filter.field), filter))),
  )
}

function trueCut(rows: Rows, rights: Rights, filter: Filter): Filter['cut'] {
  const { field, limit = Infinity } = filter
  const version = { ...rows, field: () => undefined }
  const ranked = [...champEntries(rows.cellsOf(field))].flatMap(([key, cell]) => {
    const row = liveRow(rows.infoOf(field), cell, key)
    const counts = row !== undefined && matches(filter, key, row) && mayRead(version, rights, key, row, cell)
    return counts ? { key, rank: rankOf(filter, key, row) } : []
  })
  if (ranked.length <= limit) return undefined
  return { last: ranked.sort((a, b) => compareIn(filter, a, b))[limit - 1], rest: ranked.length - limit }
}
