/**
 * Gives imported tables the layout that a browser shows, at a size in proportion to the input.
 *
 * Editors need rows of equal width, so readers add a cell for each empty position. One wide row above many short ones
 * would make millions of them.
 */

import { countLeading } from '../../core/collections/arrays'
import { compact, paragraph, type Values } from '../blocks'
import { lineOf } from '../blocks-lines'
import { colspanMax, span } from '../blocks-tables'
import type { Tree } from '../blocks-tree'
import { checkLimit, counterOf } from './limits'

/** A cell covers the columns `from … to - 1`, in the rows before `bottom`. */
interface Area {
  from: number
  to: number
  readonly top: number
  readonly bottom: number
  readonly cell: Tree
}

/** A table with more empty positions for each of its cells is sparse. */
const emptyPerCell = 8

/** Merging cells in an editor can leave columns in which no cell starts. A rectangular table keeps this many. */
const unusedColumnsMax = 100

/** Returns blocks whose tables have no columns without a cell. In a sparse table, one merged cell fills each gap. */
export function fittedTables(name: string, trees: readonly Tree[]): Tree[] {
  const countAreas = counterOf(name, 'grid')
  const countGrid = counterOf(name, 'grid')

  function fittedRows(rows: Tree[]): Tree[] {
    let above: Area[] = []
    const grid = rows.map((row, y) => {
      above = areasOf(row, y, rows.length, above)
      countAreas(above.length)
      return above
    })
    const areas = grid.flatMap((row, y) => row.filter(area => area.top === y))
    const starts = [...new Set(areas.map(area => area.from))].sort((a, b) => a - b)
    const emptyIn = (width: number): number =>
      areas.reduce((left, { from, to, top, bottom }) => left - (to - from) * (bottom - top), width * rows.length)
    const given = areas.reduce((most, area) => Math.max(most, area.to), 0)
    const isKept = emptyIn(given) === 0 && given - starts.length <= unusedColumnsMax
    countGrid((isKept ? given : starts.length) * rows.length)
    if (isKept) return rows
    for (const area of areas) {
      area.from = countLeading(starts, start => start < area.from)
      area.to = countLeading(starts, start => start < area.to)
    }
    const allowed = emptyPerCell * (areas.length + rows.length)
    const isSparse = emptyIn(starts.length) > allowed
    let gaps = 0
    return rows.map((row, y) => {
      const children: Tree[] = []
      let x = 0
      const fillUpTo = (to: number): void => {
        for (; isSparse && x < to; x += colspanMax) {
          checkLimit(name, 'gaps', ++gaps, allowed)
          children.push(emptyCell(Math.min(to - x, colspanMax)))
        }
      }
      for (const { from, to, top, cell } of grid[y] as Area[]) {
        fillUpTo(from)
        if (top === y) children.push(withColspan(cell, to - from))
        x = to
      }
      fillUpTo(starts.length)
      if (children.length === 0 || !(isSparse || isRow(row))) return row
      return { ...(isRow(row) && row.children && row), type: 'tableRow', children }
    })
  }

  const fitted = (tree: Tree): Tree => {
    const children = tree.children?.map(fitted)
    return children ? { ...tree, children: tree.type === 'table' ? fittedRows(children) : children } : tree
  }
  return trees.map(fitted)
}

function isRow({ type, lines }: Tree): boolean {
  return type === 'tableRow' && !lines?.[0]?.text
}

/** Returns the areas in a row from left to right, with those that reach down from the row above. */
function areasOf(row: Tree, top: number, height: number, above: readonly Area[]): Area[] {
  const reaching = above.filter(area => area.bottom > top).reverse()
  const areas: Area[] = []
  const end = (): number => areas.at(-1)?.to ?? 0
  for (const cell of isRow(row) ? (row.children ?? []) : [row]) {
    while (reaching.at(-1)?.from === end()) areas.push(reaching.pop() as Area)
    const to = Math.min(end() + span(cell.attrs?.colspan), reaching.at(-1)?.from ?? Infinity)
    areas.push({ from: end(), to, top, bottom: top + span(cell.attrs?.rowspan, height - top), cell })
  }
  return areas.concat(reaching.reverse())
}

function withColspan(cell: Tree, width: number): Tree {
  const { colspan = 1, colwidth, ...others } = cell.attrs ?? {}
  if (colspan === width) return cell
  const sizes = { colspan: width > 1 && width, colwidth: Array.isArray(colwidth) && colwidth.slice(0, width) }
  return compact<Tree>({ ...cell, attrs: { ...others, ...compact<Values>(sizes) } })
}

function emptyCell(width: number): Tree {
  return withColspan({ type: 'tableCell', children: [{ ...paragraph, lines: [lineOf([], paragraph)] }] }, width)
}
