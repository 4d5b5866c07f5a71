// The tables of the guarantee matrix, from the data that a run of `npm run simulate -- nodes` gives: for its page and
// for the screen.

/**
 * Rows of cells by the name of their table. `links` makes links of names; by default there are none.
 */
export function matrixTables(matrix, links = {}) {
  const { guarantee = same, checker = same } = links
  const { rows, outside, ages, weaker, schedules } = matrix
  const kinds = [...new Set([...rows, ...outside].flatMap(row => kindsOf(row)))]
  // Exclusions with the same reason share a footnote.
  const reasons = [...new Set(outside.map(({ why }) => why))]
  const reasonOf = (row, kind) =>
    reasons.indexOf(
      outside.find(
        each => each.guarantee === row.guarantee && each.checker === row.checker && each.faults.includes(kind),
      )?.why,
    )
  return {
    'matrix-checkers': [
      ['guarantee', 'checker', 'schedules', 'violations'],
      ...rows.map(row => [guarantee(row.guarantee), checker(row.checker), number(row.schedules), '0']),
      ['total, including mixed scenarios', '', number(schedules), '0'],
    ],
    matrix: [
      ['fault', ...rows.map(row => `${row.guarantee}, ${checker(row.checker)}`)],
      ...kinds.map(kind => [
        kind,
        ...rows.map(row => {
          const reason = reasonOf(row, kind)
          return reason === -1 ? number(row.faults[kind] ?? 0) : `(${reason + 1})`
        }),
      ]),
    ],
    'matrix-outside': [['note', 'why the fault is excluded'], ...reasons.map((why, i) => [`(${i + 1})`, why])],
    'matrix-weaker': [
      ['data', 'checked as', 'violation', 'mean schedules to find it'],
      ...weaker.map(row => [guarantee(row.data), guarantee(row.as), row.finds, number(row.gap)]),
    ],
    'matrix-ages': [
      ['scenario', 'schedules', 'limit, ms', 'allowed with the slowest clock, ms', 'oldest read, ms'],
      ...ages.map(row => [row.scenario, ...[row.schedules, row.boundMs, row.allowedMs, row.oldestMs].map(number)]),
    ],
  }
}

/** The rows of combined faults, from the data of `npm run simulate -- outbox --write`. */
export function combinedTable(combined) {
  const topologies = ['server', 'rooms', 'rooms with save', 'members', 'relay', 'edge', 'lax edge']
  return [
    ['faults', ...topologies],
    ...Object.entries(combined).map(([name, row]) => [name, ...topologies.map(each => row[each]?.toString() ?? '')]),
  ]
}

/** Tables as text in columns. */
export function matrixText(matrix) {
  return Object.values(matrixTables(matrix))
    .map(rows => {
      const widths = rows[0].map((_, at) => Math.max(...rows.map(row => row[at].length)))
      return rows
        .map(row =>
          row
            .map((cell, at) => cell.padEnd(widths[at]))
            .join('  ')
            .trimEnd(),
        )
        .join('\n')
    })
    .join('\n\n')
}

const same = name => name
const number = value => value.toLocaleString('en')
const kindsOf = ({ faults }) => (Array.isArray(faults) ? faults : Object.keys(faults))
