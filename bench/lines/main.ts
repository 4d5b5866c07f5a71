/**
 * `npm run bench -- lines`: transfers over slow connections, compared with the time that the line needs.
 *
 * About a minute and a half. `--write` writes its page, and `--scale 0.2` takes a fifth of the sizes.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { dependencies } from '../package.json'
import { median } from '../shared/figures'
import { writePage } from '../shared/pages'
import { goalsLine, runLine, verdictOf } from '../shared/run-line'
import { breakShare, jobs, measure, patience } from './jobs'
import * as meldkit from './meldkit'
import * as yWebsocket from './y-websocket'

const { values } = parseArgs({
  allowPositionals: true,
  options: { write: { type: 'boolean', default: false }, scale: { type: 'string', default: '1' } },
})
const lineSeconds = 20 * Number(values.scale)
if (!(lineSeconds > 0)) throw new Error(`--scale takes a positive number, got ${values.scale}.`)
const startMs = performance.now()
const libraries = Object.entries({ Meldkit: meldkit, 'y-websocket': yWebsocket })

// Loading code would delay the jobs that already run.
for (const [, library] of libraries)
  await measure(library, { title: 'Warm-up', kind: 'upload', bytesPerSecond: 50_000 }, 1)

// The jobs mostly wait, so they overlap. They start apart, since a start takes processor time.
const results = await Promise.all(
  jobs
    .flatMap(job => libraries.map(([name, library]) => ({ job, name, library })))
    .map(async ({ job, name, library }, at) => {
      await sleep(50 * lineSeconds * at)
      return { job, name, ...(await measure(library, job, lineSeconds)) }
    }),
)

const shown = (value: number): string => value.toLocaleString('en', { maximumFractionDigits: 0 })
const rows = results.map(({ job: { title, bytesPerSecond }, name, seconds, up, down, connections }) => {
  const what = `${title}: ${shown((bytesPerSecond * lineSeconds) / 1000)} kB at ${shown(bytesPerSecond / 1000)} kB/s`
  const times = seconds === undefined ? ['unfinished', ''] : [seconds.toFixed(1), (seconds / lineSeconds).toFixed(2)]
  return `| ${[what, name, ...times, shown(up / 1000), shown(down / 1000), connections].join(' | ')} |`
})
const own = results.filter(({ name }) => name === 'Meldkit')
const slowest = Math.max(...own.map(({ seconds = Infinity }) => seconds))
const sales = own.flatMap(({ salesMs }) => salesMs)
const sold = sales.filter(Number.isFinite)
const saleTimes = [median(sold), sold.length > 0 ? Math.max(...sold) : undefined].map(ms => (ms ? shown(ms) : ''))
const versions = new Map((['yjs', 'y-websocket'] as const).map(name => [name, dependencies[name]]))

const text = `# Slow connections

${runLine({ part: 'lines', minutes: (performance.now() - startMs) / 60_000, versions })}

A client and a server use WebSockets through a TCP proxy, all in one process. The proxy limits each direction, buffers \
without a limit, and adds no latency. Each figure is from one run.

## Transfers

The data is random, in rows of 1 kB unless it is one value. The line needs ${lineSeconds} s for it. With *breaks*, \
each connection ends after ${100 * breakShare} % of the data. A job is unfinished after ${patience * lineSeconds} s.

An upload of Meldkit ends when the client knows that it is accepted. y-websocket has no such answer, so its upload \
ends when the server has the rows. Bytes count all that was sent until then, also if a break lost it.

| | library | seconds | times the line's time | up, kB | down, kB | connections |
|---|---|--:|--:|--:|--:|--:|
${rows.join('\n')}

## A sale during a download

During the download of new rows, the client decrements a strong register, with a second between sales. y-websocket has \
no such operation.

| sales | failed | median, ms | slowest, ms |
|--:|--:|--:|--:|
| ${[sales.length, sales.length - sold.length, ...saleTimes].join(' | ')} |

${goalsLine([
  ["every transfer within 1.2 times the line's time", verdictOf(slowest / lineSeconds, 1.2)],
  ['every sale within 2 s', verdictOf(sales.length > 0 ? Math.max(...sales) : undefined, 2000)],
])}
`
console.log(text)
if (values.write) writePage(values, 'lines', text)
