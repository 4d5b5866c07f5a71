/**
 * `npm run bench -- stalls`: the longest time for which one piece of work blocks a room server.
 *
 * Further words select scenarios. `--write` writes its page, and `--scale 0.2` takes a fifth of the sizes.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { answer } from '../shared/answer'
import { startChild, withStarted } from '../shared/children'
import { chosen } from '../shared/chosen'
import { figure, markdown } from '../shared/figures'
import { flags } from '../shared/flags'
import { writePage } from '../shared/pages'
import { goalsLine, paragraphs, runLine, verdictOf } from '../shared/run-line'
import type { Scenario } from './scenario'
import { scenarios } from './scenarios'
import { type Actions, actionsFor } from './side'

const goalMs = 300
/** The server's writes and broadcasts follow the work, and count too. */
const afterMs = 1000

const { values, positionals } = parseArgs({ allowPositionals: true, options: flags })

async function measure({ name }: Scenario, size: number) {
  const start = () => startChild<Actions>(process.argv[1] as string, ['--side', name, String(size)])
  return withStarted([start(), start()], async (server, clients) => {
    await clients.call('connect', `ws://127.0.0.1:${await server.call('serve')}`)
    await server.call('watch')
    const startMs = performance.now()
    await Promise.all([server.call('run'), clients.call('run')])
    const seconds = (performance.now() - startMs) / 1000
    await sleep(afterMs)
    return { ...(await server.call('stop')), seconds }
  })
}

async function main(): Promise<void> {
  const scale = Number(values.scale)
  if (!(scale > 0)) throw new Error(`--scale takes a positive number, got ${values.scale}.`)
  const all = { of: 'of stalls', jobs: scenarios.map(({ name }) => name), peers: [], kind: 'sizes' }
  const { isWanted } = chosen(all, positionals.slice(1), values)
  const wanted = scenarios.filter(({ name }) => isWanted(name))
  const startMs = performance.now()
  const results: (Awaited<ReturnType<typeof measure>> & { title: string; times: number })[] = []
  for (const scenario of wanted)
    for (const times of [1, 10]) {
      const size = Math.ceil(scenario.size * scale * times)
      results.push({ title: scenario.title(figure(size)), times, ...(await measure(scenario, size)) })
    }

  const head = ['', 'longest block, ms', 'in processor time, ms', 'total, s', 'rule calls']
  const rows = results.map(({ title, longestMs, longestCpuMs, seconds, ruleCalls }) => [
    title,
    ...[longestMs, longestCpuMs, seconds, ruleCalls].map(figure),
  ])
  const longestOf = (times: number): number =>
    Math.max(...results.filter(result => result.times === times).map(({ longestMs }) => longestMs))
  const text = paragraphs(
    '# Stalls of a room server',
    runLine({ part: 'stalls', minutes: (performance.now() - startMs) / 60_000 }),
    'All rooms of a process share one event loop. While one piece of work blocks it, no room answers.',
    'The server has a process to itself, and its clients use WebSockets. A timer of 1 ms measures the longest time ' +
      'between two turns of the event loop. Processor time includes the threads of the garbage collector. Each ' +
      'figure is from one run.',
    markdown(head, rows),
    goalsLine([
      [`no block above ${goalMs} ms`, verdictOf(longestOf(1), goalMs)],
      ['none at ten times the size', verdictOf(longestOf(10), goalMs)],
    ]),
    '## The scenarios',
    ...wanted.map(({ about }) => about),
  )
  console.log(text)
  if (values.write) writePage(values, 'stalls', text)
}

const played = scenarios.find(({ name }) => name === values.side)
if (played === undefined) await main()
else answer(actionsFor(played, Number(positionals[0])))
