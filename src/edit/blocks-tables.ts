/**
 * Keeps tables rectangular under concurrent edits. Rows and columns have ids, so no single cell decides where a row
 * starts.
 */

import { compact, paragraph, type Values } from './blocks'
import { filler, type Line } from './blocks-lines'
import { linesIn, type Tree } from './blocks-tree'

/** The limit of HTML. */
export const colspanMax = 1000

/** Returns true for the types of cells. */
export function isCell(type: string | undefined): boolean {
  return type === 'tableCell' || type === 'tableHeader'
}

/** Reads a colspan or rowspan from any value. */
export function span(value: unknown, max = colspanMax): number {
  return Number.isInteger(value) ? Math.max(Math.min(value as number, max), 1) : 1
}

function hasId(type: string): boolean {
  return isCell(type) || type === 'table' || type === 'tableRow'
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
  const most = rows.reduce((count, row) => Math.max(count, singles(row.children)), 1)
  const columns = rows.find(row => singles(row.children) === most)?.children ?? []
  const plainColumns = singles(columns) === columns.length ? columns : []
  /** For each column, the first row that no cell covers yet. */
  const free: number[] = []
  /** For each row, how many of its cells have each id. */
  const ids = (isRagged ? rows : []).map(row =>
    row.children.reduce((counts, { id }) => counts.set(id, (counts.get(id) ?? 0) + 1), new Map<unknown, number>()),
  )
  const hasIds = rows.some(row => row.children.some(cell => cell.id))
  const widths = rows.map((row, y) => {
    let x = 0
    const isCovered = (column: number): boolean => (free[column] ?? 0) > y
    row.children = row.children.map(cell => {
      const { colspan: wanted, rowspan: height, colwidth, ...others } = cell.attrs ?? {}
      const isTaken = (across: number, down: number): boolean =>
        isRagged &&
        [cell.id, plainColumns[x + across]?.id].some(
          id => id && (ids[y + down]?.get(id) ?? 0) > Number(down === 0 && id === cell.id),
        )
      let colspan = 1
      let rowspan = isRagged && hasIds ? 1 : span(height, rows.length - y)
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
    return free.reduce((width, end) => width + Number(end > y), 0)
  })
  // A merged cell reappears if a user typed in it concurrently. The cell that covered it then shrinks.
  if (!isRagged && widths.some(width => width !== widths[0])) return squared(children, true)
  const hasSpans = hasRowspans(rows)
  return rows.map(({ children: own, lines, ...row }, y) => {
    const type = own.length > 1 && own.every(cell => cell.type === 'tableHeader') ? 'tableHeader' : 'tableCell'
    const present = new Set(own.map(cell => cell.id))
    const cells: Tree[] = []
    let missing = Math.max(free.length, 1) - (widths[y] as number)
    for (let x = 0; x < own.length || missing > 0; )
      // A missing cell goes into its column, unless that could push other cells under a rowspan.
      if (own[x] && (missing === 0 || hasSpans || present.has(columns[cells.length]?.id))) cells.push(own[x++] as Tree)
      else {
        cells.push({ type, children: [{ ...paragraph, lines: (!own[0] && !cells[0] && lines) || [filler()] }] })
        present.add(undefined)
        missing--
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
    next.children = side > 0 ? row.children.concat(next.children) : next.children.concat(row.children)
    taken.add(row)
  })
  return rows.filter(row => !taken.has(row))
}

/** The ids in each column of a table: those given to the rows above, and the stored ones of all rows. */
type Columns = Record<'above' | 'stored', Set<string>[]>

function addId(columns: Set<string>[] | undefined, x: number, id: string): void {
  if (columns) columns[x] = (columns[x] ?? new Set()).add(id)
}

function firstUnused(ids: Set<string> | undefined, used: Set<string>): string | undefined {
  for (const id of ids ?? []) if (!used.has(id)) return id
  return undefined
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
  /** Returns the stored ids of siblings, by the column in which each starts. */
  const kept = (siblings: readonly Tree[], depth: number): Map<number, string> => {
    const own = new Map<number, string>()
    const used = new Set<unknown>([undefined])
    let x = 0
    for (const tree of siblings) {
      const lines = linesIn(tree)
      // A row prefers the id on its middle line, since its first and last cells may come from another row. A merged
      // cell keeps the id of its first column.
      const preferred = lines[isCell(tree.type) ? 0 : lines.length >> 1]
      const line = [preferred, ...lines].find(line => line && !used.has(storedId(line, depth)))
      if (line) own.set(x, storedId(line, depth) as string)
      used.add(own.get(x))
      x += span(tree.attrs?.colspan)
    }
    return own
  }
  const visit = (siblings: readonly Tree[], path: string[], own: Map<number, string>, columns?: Columns): void => {
    const inner = siblings.map(tree => kept(tree.children ?? [], path.length + 1))
    // With rowspans, a cell's index does not determine its column. New cells then get ids of their own.
    const lent: Columns | undefined = hasRowspans(siblings) ? undefined : { above: [], stored: [] }
    for (const row of inner) for (const [x, id] of row) addId(lent?.stored, x, id)
    const used = new Set(own.values())
    let x = 0
    siblings.forEach(({ type, attrs, children, lines = [] }, i) => {
      let id = own.get(x)
      if (isCell(type)) id ??= firstUnused(columns?.above[x], used) ?? firstUnused(columns?.stored[x], used)
      if (hasId(type)) {
        id ??= Math.random().toString(36).slice(2, 8)
        used.add(id)
        addId(columns?.above, x, id)
      }
      if (children) visit(children, [...path, id ?? ''], inner[i] as typeof own, lent)
      x += span(attrs?.colspan)
      if (path.some(Boolean)) for (const line of lines) ids.set(line, path)
    })
  }
  visit(trees, [], kept(trees, 0))
  return ids
}
