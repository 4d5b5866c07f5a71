/** Lays out the tables of a Yjs document like those of other imports, and reports each one that changes. */

import type { Tree } from '../blocks-tree'
import { fittedTables } from './table-layout'
import { drop, nameAt, type YjsPosition } from './yjs-dropped'

/** Returns blocks with fitted tables. `positions` has those of the tables in document order, if they are known. */
export function fitted(trees: readonly Tree[], start: YjsPosition, positions: readonly YjsPosition[] = []): Tree[] {
  const result = fittedTables(nameAt(start), trees)
  const before = layoutsIn(trees)
  for (const [i, layout] of layoutsIn(result).entries())
    if (layout !== before[i]) drop(positions[i] ?? start, 'table-layout')
  return result
}

function layoutsIn(trees: readonly Tree[], layouts: string[] = []): string[] {
  for (const { type, children = [] } of trees) {
    if (type === 'table')
      layouts.push(JSON.stringify(children.map(row => row.children?.map(cell => cell.attrs?.colspan))))
    layoutsIn(children, layouts)
  }
  return layouts
}
