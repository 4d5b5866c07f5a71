/** The table of this benchmark, its goals and its page. */
import { figure, markdown } from '../shared/figures'
import { goalsLine, paragraphs, type RunInfo, runLine, verdictOf } from '../shared/run-line'
import { clientsPerRoom, type Row, roomCount, roundSeconds, usualRate, warmCount } from './jobs'

const columns = {
  statements: 'statements',
  reads: 'reads of a room',
  commits: 'commits',
  postgresMs: 'PostgreSQL, ms',
  serverMs: 'room server, ms',
}

const titleOf = ({ job, rate }: Row): string =>
  `${figure(rate)} ${job.work}s a second${job.isPooled ? ', PgBouncer' : ''}`

function ratioOf({ earlier, now }: Row, column: keyof typeof columns): number | undefined {
  const [before, after] = [earlier[column], now[column]]
  return before && after !== undefined ? after / before : undefined
}

function largest(rows: readonly Row[], of: (row: Row) => number | undefined): number | undefined {
  const values = rows.map(of)
  return values.length === 0 || values.includes(undefined) ? undefined : Math.max(...(values as number[]))
}

export function tableOf(rows: readonly Row[]): string {
  const cells = rows.map(row => [
    titleOf(row),
    ...Object.keys(columns).map(column => `${figure(row.earlier[column])} → ${figure(row.now[column])}`),
    ratioOf(row, 'postgresMs')?.toFixed(2) ?? '–',
  ])
  const usual = rows.filter(({ rate }) => rate === usualRate)
  const changes = usual.filter(({ job }) => job.work === 'change')
  const mostOf = (column: keyof typeof columns) => largest(usual, ({ now }) => now[column])
  const ratio = largest(changes, row => ratioOf(row, 'postgresMs'))
  return paragraphs(
    'Each cell is the earlier build → this one, per change or action.',
    markdown(['', ...Object.values(columns), 'PostgreSQL, ratio'], cells),
    goalsLine([
      [`at ${usualRate} a second, ≤1.1 statements`, verdictOf(mostOf('statements'), 1.1)],
      ['≤1.1 commits', verdictOf(mostOf('commits'), 1.1)],
      ['no reads of a room', verdictOf(mostOf('reads'), 0)],
      ['a change takes PostgreSQL ≤0.5 of its earlier time', verdictOf(ratio, 0.5)],
    ]),
  )
}

export const pageOf = (table: string, rounds: number, run: RunInfo): string => `# Rooms on PostgreSQL

This page measures what one change or [action](../actions.md) costs a room server and its \
[PostgreSQL engine](../engines/postgres.md#rooms).

One process serves ${roomCount} rooms of ${clientsPerRoom} clients, which take turns at a fixed rate. A change adds a \
row to an eventual map. An action writes a seat, an order and the revenue. Each must be confirmed as saved.

${runLine({ ...run, part: 'postgres' })}

${table}

Rooms that write at the same time share a statement, so a change gets cheaper under load. A busy machine has the same \
effect.

## Method

- The earlier build is the commit after \`--against\`. The default, in \`bench/run.mjs\`, reads each write back.
- Each build has its own PostgreSQL with \`fsync\`, and warms up with ${figure(warmCount)} changes or actions. \
The builds then take turns. A figure is the median of ${rounds} rounds of ${roundSeconds} s.
- Statements are all that the room server sends. A read of a room is one that fetches messages from its stream. \
Commits count only transactions that write.
- The milliseconds are processor time. PostgreSQL's include its background processes, but not PgBouncer. \
They need Linux.
- PgBouncer runs in transaction mode with two server connections. Before version 1.21 it has no prepared statements, \
so PostgreSQL plans each statement again.`
