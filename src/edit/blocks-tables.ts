/**
 * Keeps tables rectangular under concurrent edits. Rows and columns have ids, so no single cell decides where a row
 * starts.
 */

import { compact, paragraph, type Values } from './blocks'
import { filler, type Line } from './blocks-lines'
import { linesIn, type Tree } from './blocks-tree'

/** The limit of HTML. */
const colspanMax = 1000

/** Returns true for the types of cells. */
export function isCell(type: string | undefined): boolean {
  return type === 'tableCell' || type === 'tableHeader'
}

function span(value: unknown, max = colspanMax): number {
  return Number.isInteger(value) ? Math.max(Math.min(value as number, max), 1) : 1
}

function hasRowspans(rows: readonly Tree[]): boolean {
  return rows.some(row => row.children?.some(cell => cell.attrs?.rowspan))
}

type Row = Tree & { children: Tree[] }

/**
 * Returns the children of a table as rows of equal width, without overlapping cells. A missing cell gets an empty line
 * that is shown but not stored.
 */
export function squared(children: readonly Tree[], isRagged = false): Tree[] {
  const cellOf = (tree: Tree): Tree =>
    isCell(tree.type) && tree.children ? tree : { type: 'tableCell', children: [tree] }
  const rows = withoutStrays(
    children.map(row =>
      row.type === 'tableRow' && !row.lines?.[0]?.text
        ? { ...row, children: row.children?.map(cellOf) ?? [] }
        : { type: 'tableRow', children: [cellOf(row)] },
    ),
  )
  const singles = (cells: readonly Tree[]): number => cells.filter(cell => !cell.attrs?.colspan).length
  const columns = rows.reduce<Tree[]>(
    (most, { children: cells }) => (singles(cells) > singles(most) ? cells : most),
    [],
  )
  const plainColumns = singles(columns) === columns.length ? columns : []
  /** For each column, the first row that no cell covers yet. */
  const free: number[] = []
  const widths = rows.map((row, y) => {
    let x = 0
    const isCovered = (column: number): boolean => (free[column] ?? 0) > y
    row.children = row.children.map(cell => {
      const { colspan: wanted, rowspan: height, colwidth, ...others } = cell.attrs ?? {}
      const isTaken = (across: number, down: number): boolean =>
        isRagged &&
        !!rows[y + down]?.children.some(
          other => other.id && other !== cell && [cell.id, plainColumns[x + across]?.id].includes(other.id),
        )
      let colspan = 1
      let rowspan = 1
      while (isCovered(x)) x++
      while (colspan < span(wanted) && !isCovered(x + colspan) && !isTaken(colspan, 0)) colspan++
      while (
        rowspan < span(height, rows.length - y) &&
        !Array.from({ length: colspan }).some((_, i) => isTaken(i, rowspan))
      )
        rowspan++
      for (let i = 0; i < colspan; i++) free[x++] = y + rowspan
      const hasWidths = Array.isArray(colwidth) && colwidth.every(Number.isFinite)
      const sizes = {
        colspan: colspan > 1 && colspan,
        rowspan: rowspan > 1 && rowspan,
        colwidth: hasWidths && colwidth,
      }
      return { ...cell, attrs: { ...others, ...compact<Values>(sizes) } }
    })
    return free.filter(end => end > y).length
  })
  // A merged cell reappears if a user typed in it concurrently. The cell that covered it then shrinks.
  if (!isRagged && widths.some(width => width !== widths[0])) return squared(children, true)
  const hasSpans = hasRowspans(rows)
  return rows.map(({ children: cells, lines, ...row }, y) => {
    let x = 0
    for (let width = widths[y] as number; width < Math.max(free.length, 1); width++) {
      // A missing cell goes into its column, unless that could push other cells under a rowspan.
      while (x < cells.length && (hasSpans || cells.some(cell => cell.id === columns[x]?.id))) x++
      const type = cells.length > 1 && cells.every(cell => cell.type === 'tableHeader') ? 'tableHeader' : 'tableCell'
      cells.splice(x++, 0, { type, children: [{ ...paragraph, lines: (cells.length === 0 && lines) || [filler()] }] })
    }
    return compact<Tree>({ ...row, children: cells, lines: cells.length > 0 ? [] : lines })
  })
}

/**
 * A new row can land between a row and its concurrently added first or last cell. While empty, such a stray cell joins
 * the new row.
 */
function withoutStrays(rows: Row[]): Row[] {
  const main = new Map<unknown, number>()
  rows.forEach((row, y) => {
    if (row.id && row.children.length > (rows[main.get(row.id) ?? -1]?.children.length ?? 0)) main.set(row.id, y)
  })
  const sideOf = (y: number): number => Math.sign((main.get(rows[y]?.id) ?? y) - y)
  const taken = new Set<Row>()
  rows.forEach((row, y) => {
    // Two adjacent strays are swapped.
    const side = sideOf(y + sideOf(y)) ? -sideOf(y) : sideOf(y)
    const next = rows[y + side]
    if (!side || !next || sideOf(y + side)) return
    const isKept = (cell: Tree): boolean =>
      linesIn(cell).some(line => line.text) || (side === sideOf(y) && next.children.some(({ id }) => id === cell.id))
    if (row.lines || next.lines || row.children.some(isKept)) return
    next.children[side > 0 ? 'unshift' : 'push'](...row.children)
    taken.add(row)
  })
  return rows.filter(row => !taken.has(row))
}

/**
 * Gives an id to the tables, rows and cells of an editor. Returns the ids around each line in a table, by depth.
 *
 * @param storedId returns the id that the parent at a depth had before the edit.
 */
export function tableIds(
  trees: readonly Tree[],
  storedId: (line: Line, depth: number) => string | undefined,
): Map<Line, string[]> {
  const ids = new Map<Line, string[]>()
  /** Returns the stored id of each sibling, if it has one. A cell takes one entry for each column that it spans. */
  const kept = (siblings: readonly Tree[], depth: number): (string | undefined)[] => {
    const used = new Set<unknown>([undefined])
    return siblings.flatMap(tree => {
      const all = linesIn(tree).map(line => storedId(line, depth))
      // A row prefers the id on its middle line, since its first and last cells may come from another row. A merged
      // cell keeps the id of its first column.
      const id = [all[isCell(tree.type) ? 0 : all.length >> 1], ...all].find(id => !used.has(id))
      used.add(id)
      return Array.from({ length: span(tree.attrs?.colspan) }, (_, i) => (i ? undefined : id))
    })
  }
  const visit = (
    siblings: readonly Tree[],
    path: string[],
    own: (string | undefined)[],
    rows: (typeof own)[],
  ): void => {
    const inner = siblings.map(tree => kept(tree.children ?? [], path.length + 1))
    // With rowspans, a cell's index does not determine its column. New cells then get ids of their own.
    const lenders = hasRowspans(siblings) ? [] : inner
    let x = 0
    siblings.forEach(({ type, attrs, children, lines = [] }, i) => {
      if (isCell(type)) own[x] ??= rows.find(row => row[x] && !own.includes(row[x]))?.[x]
      if (isCell(type) || type === 'table' || type === 'tableRow') own[x] ??= Math.random().toString(36).slice(2, 8)
      if (children) visit(children, [...path, own[x] ?? ''], inner[i] ?? [], lenders)
      x += span(attrs?.colspan)
      if (path.some(Boolean)) for (const line of lines) ids.set(line, path)
    })
  }
  visit(trees, [], kept(trees, 0), [])
  return ids
}
