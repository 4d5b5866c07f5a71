/**
 * Finds the cells in the hidden columns of a table. Spreadsheets hide a column only through its `<col>`.
 */

import { span } from '../blocks-tables'
import type { Subject } from './css-selectors'
import type { Counter } from './limits'

const spanOf = (text = '', max?: number): number => span(Number.parseInt(text, 10), max)
const partsOf = ({ children }: Subject, tags: RegExp): Subject[] => children.filter(({ tag }) => tags.test(tag))

function hiddenColumns(table: Subject, isHidden: (column: Subject) => boolean, count: Counter): Set<number> {
  const hidden = new Set<number>()
  let x = 0
  for (const group of partsOf(table, /^colgroup$/)) {
    const isGroupHidden = isHidden(group)
    for (const column of group.children.length > 0 ? partsOf(group, /^col$/) : [group]) {
      const end = x + spanOf(column.attrs.span)
      if (isGroupHidden || isHidden(column)) {
        count(end - x)
        while (x < end) hidden.add(x++)
      }
      x = end
    }
  }
  return hidden
}

/** Returns the cells that lie in hidden columns only. `count` bounds the positions that are visited. */
export function hiddenCells(table: Subject, isHidden: (column: Subject) => boolean, count: Counter): Subject[] {
  const hidden = hiddenColumns(table, isHidden, count)
  if (hidden.size === 0) return []
  return partsOf(table, /^t(head|body|foot)$/).flatMap(section => {
    /** For each column, the first row that no cell covers yet. */
    const free: number[] = []
    return partsOf(section, /^tr$/).flatMap((row, y) => {
      let x = 0
      return partsOf(row, /^t[dh]$/).filter(({ attrs }) => {
        const start = x
        const bottom = attrs.rowspan === '0' ? Infinity : y + spanOf(attrs.rowspan, Infinity)
        let isShown = false
        while ((free[x] ?? 0) > y) x++
        for (const end = x + spanOf(attrs.colspan); x < end; x++) {
          isShown ||= !hidden.has(x)
          free[x] = bottom
        }
        count(x - start)
        return !isShown
      })
    })
  })
}
