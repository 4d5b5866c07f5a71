/** The pages on data types in docs/benchmarks/, as `npm run bench -- --write` writes them. */
import { jobs } from './jobs'
import type { Job } from './jobs/job'
import { peers } from './peers'
import { bestOfOurs, type Laws, lawTable, type Results, report, winnersOf } from './report'
import { paragraphs, type RunInfo, runLine } from './shared/run-line'

export interface Run extends RunInfo {
  readonly laws: Laws
  readonly results: Results
}

/** The text of each page, by its name. */
export function pagesOf(run: Run): Readonly<Record<string, string>> {
  const isText = ({ group }: Job): boolean => group === 'text'
  return {
    maps: jobsPage(
      'Maps, sets and counters',
      '',
      jobs.filter(job => !isText(job)),
      run,
    ),
    texts: jobsPage('Texts and lists', traces, jobs.filter(isText), run),
    convergence: convergencePage(run),
  }
}

const traces =
  'Text jobs replay [editing traces](https://github.com/josephg/editing-traces) by Joseph Gentle (CC BY 4.0). ' +
  'Martin Kleppmann recorded automerge-paper.'

function jobsPage(title: string, about: string, own: readonly Job[], run: Run): string {
  const wasm = peers.filter(peer => peer.wasm).map(({ title }) => title)
  return paragraphs(
    `# ${title}`,
    runLine({ ...run, part: '' }),
    `Each library runs each job in its own process, through an adapter that follows normal usage. \
A figure is the median of 5 to 15 samples after one warm-up, with garbage collection before each. \
Setup and result checks are not timed. See also the [method](../benchmarks.md#method).

- **Bold**: a CRDT library beats Meldkit's best type.
- *Italic*: not a CRDT, shown for scale.
- †, ‡: as few as three samples (a run took over 0.5 s with setup), or one (over 2.5 s). \
A first run of over 1 s counts as a sample.
- ✗: failed the [convergence check](convergence.md).
- Scaled: extrapolated linearly from fewer steps, which flatters a library that slows down as the document grows. \
Text jobs are cut when trials predict over 10 s.`,
    `The WASM libraries (${wasm.join(', ')}) keep data outside the JavaScript heap, so reads cost extra.`,
    about,
    '## Where other libraries are better',
    'These CRDT libraries beat Meldkit in at least one column. The factor is the largest lead in that job.',
    losses(own, run.results),
    ...own.map(job => report(job, run.results, run.laws)),
  )
}

const convergencePage = (run: Run): string => `# Convergence of the measured libraries

${runLine({ ...run, part: '' })}

Three replicas make random edits to three keys or a text. Updates arrive late, early and twice, in causal order where \
required. Replicas are also merged, saved and reloaded. After a full exchange in every order, all must be equal. \
No data may be lost, counted twice or reordered, and redelivery must change nothing.

For “text”, replicas receive every update, as in the [jobs](texts.md). \
In the other columns they exchange what they lack. A failure applies to this usage, version and adapter only.

${lawTable(run.laws)}`

/** A line for each job in which a CRDT library beats the best of ours, even one that does not converge. */
function losses(own: readonly Job[], results: Results): string {
  const rows = own.flatMap(job => {
    const measured = results.get(job.name) ?? new Map()
    const leads = job.columns
      .flatMap(({ id }) =>
        winnersOf(measured, id).map(({ peer, value }) => ({ peer, factor: bestOfOurs(measured, id) / value })),
      )
      .sort((a, b) => b.factor - a.factor)
    if (leads[0] === undefined) return []
    const [first, ...rest] = new Set(leads.map(({ peer }) => peer.title))
    const anchor = job.title
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-')
    const names = [
      `${first} (${leads[0].factor.toPrecision(leads[0].factor < 1.1 || leads[0].factor >= 99.5 ? 3 : 2)}×)`,
      ...rest,
    ]
    return [`- [${job.title}](#${anchor}): ${names.join(', ')}`]
  })
  return rows.length === 0 ? 'None in this run.' : rows.join('\n')
}
