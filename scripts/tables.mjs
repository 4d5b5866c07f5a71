// Generates the tables of the documentation. Each follows a comment such as `<!-- table: guarantees -->`.
// scripts/docs-sync.mjs writes them, and test/system/docs.test.ts checks them.

import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { conformanceRows, readConformance, triedEngines } from './conformance.mjs'
import { combinedTable, matrixTables } from './matrix-tables.mjs'
import { outboxTerms } from './outbox-terms.mjs'

const reads = {
  value: '`value`',
  proven: '`value`, with its age',
  token: '`await read({ token })`',
  asked: '`await read()`',
}
const writes = {
  applied: '`change`',
  receipt: '`change`, with a receipt',
  asked: '`await change`; a register has `write` or `update`',
}

/** The topology of the table of costs: two members near each other, and one far away. */
const regions = {
  members: ['frankfurt', 'amsterdam', 'new-york'],
  latency: 40,
  links: [{ between: ['frankfurt', 'amsterdam'], latency: 4 }],
}

/** The rows of the benchmark summary that the README repeats, each with a title that stands on its own. */
const headlines = {
  'The long text, stored': 'Store a text with its 260,000 keystrokes',
  'Type them and encode each': 'Type those keystrokes and encode each',
  'Write 100,000 entries at once': 'Write 100,000 entries into a map',
  'The same: p99 latency': 'Send a keystroke to 700 clients: p99 latency, once warm',
  'The same: first keystroke': 'Send the first keystroke to them',
}

function headlineFigures(root) {
  const lines = readFileSync(join(root, 'docs/benchmarks.md'), 'utf8').split('\n')
  const rows = Object.entries(headlines).map(([name, title]) => {
    const line = lines.find(line => line.startsWith(`| ${name} |`))
    if (line === undefined) throw new Error(`docs/benchmarks.md has no row "${name}".`)
    return [title, ...line.split(/ ?\| ?/).slice(2, -1)]
  })
  return [['job', 'Meldkit', 'other library', 'Meldkit is'], ...rows]
}

/** Returns a function from a table's name and page to its lines, or to undefined for an unknown name. */
export function tableMaker(root, meldkit) {
  const { guarantees } = meldkit
  const each = row => Object.entries(guarantees).map(([name, facts]) => row(name, facts))
  const makers = {
    guarantees: link => [
      ['guarantee', 'you can rely on', 'you give up', 'during a partition'],
      ...each((name, { promise, price, partition }) => [link(name), promise, price, partition]),
    ],
    'guarantees-use': link => [
      ['guarantee', 'read', 'write', 'types'],
      ...each((name, { read, write, accepts }) => [link(name), reads[read], writes[write], accepts]),
    ],
    'guarantees-mechanisms': link => [
      ['guarantee', 'mechanism'],
      ...each((name, { mechanism }) => [link(name), mechanism]),
    ],
    figures: () => headlineFigures(root),
    'outbox-rules': () => [
      ['rule', 'name'],
      ...Object.entries(meldkit.specification.rules).map(([name, sentence]) => [sentence, `\`${name}\``]),
    ],
    'outbox-invariants': () => [['invariant'], ...Object.keys(meldkit.specification.invariants).map(each => [each])],
    'outbox-terms': () => outboxTerms(root),
    'guarantees-costs': () => costs(meldkit),
    engines: () => conformanceRows(readConformance(root)),
    telemetry: () => [
      ['name', 'unit', 'description', 'attributes'],
      ...Object.entries(meldkit.instruments).map(([name, { unit, description, attributes }]) => [
        `\`${name}\``,
        `\`${unit}\``,
        description,
        attributes.map(attribute => `\`${attribute}\``).join(', '),
      ]),
    ],
    uses: link => [
      ['use', 'guarantee', 'engines', 'tested invariant'],
      ...Object.entries(meldkit.uses).map(([name, { guarantee, engines, promise }]) => [
        name,
        link(guarantee),
        engines.map(engine => triedEngines[engine].title).join(', '),
        promise,
      ]),
    ],
  }
  return (name, page) => {
    const linkTo = (text, target) => {
      const path = relative(dirname(page), target).replaceAll('\\', '/')
      return existsSync(join(root, target)) && page !== target ? `[${text}](${path})` : text
    }
    const link = guarantee => linkTo(`\`${guarantee}\``, `docs/guarantees/${guarantee}.md`)
    if (Object.hasOwn(makers, name)) return linesOf(makers[name](link))
    if (name === 'matrix-combined')
      return linesOf(
        combinedTable(JSON.parse(readFileSync(join(root, 'test/system/outbox-model/combined.json'), 'utf8'))),
      )
    if (!name.startsWith('matrix')) return undefined
    const matrix = JSON.parse(readFileSync(join(root, 'test/system/nodes/matrix.json'), 'utf8'))
    const checker = text => (text.startsWith('check') ? linkTo(`\`${text}\``, 'docs/check.md') : `\`${text}\``)
    const rows = matrixTables(matrix, { guarantee: link, checker })[name]
    return rows && linesOf(rows)
  }
}

/** Returns the predictions of `compare` for one field of each guarantee. */
function costs(meldkit) {
  const { weak, presence, eventual, pnCounter, causal, session, bounded, quorum, register, strong } = meldkit
  const data = {
    weak: weak(presence()),
    eventual: eventual(pnCounter()),
    causal: causal(pnCounter()),
    session: session(pnCounter()),
    bounded: bounded(pnCounter(), { staleness: '5s' }),
    quorum: quorum(register(0)),
    strong: strong(register(0)),
  }
  const rows = meldkit.compareText(meldkit.compare(data, regions)).trimEnd().split('\n')
  const cells = rows.map(row =>
    row
      .split('|')
      .slice(1, -1)
      .map(cell => cell.trim()),
  )
  // Each field is named after its guarantee, so one of the two rows is enough.
  return [cells[0], ...cells.slice(2)].map(([, ...row]) => row)
}

function linesOf([head, ...rows]) {
  const line = cells => `| ${cells.join(' | ')} |`
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)]
}
