// `npm run bench -- schema`: the cost of an unknown field in an old store, compared with a store that declares it. A
// writer, the measured store and a reader form a chain in one process. Times are the CPU time of all three.

import { eventual, lwwRegister, orMap, struct } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const title = lwwRegister('')
const older = { items: eventual(orMap(struct({ title }))) }
const newer = { items: eventual(orMap(struct({ title, amount: lwwRegister(0) }))) }
const changes = 2000

async function cpuMs(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

async function measure(schema: typeof older, rows: number): Promise<Record<string, number>> {
  const [left, right, storage] = [inProcessHub(), inProcessHub(), memoryStorage()]
  const received = { middle: 0, reader: 0 }
  const counted = (replica: keyof typeof received) => ({
    replica,
    observer: {
      transferred: (way: string, bytes: number) => {
        if (way === 'received') received[replica] += bytes
      },
    },
  })
  const writer = await open(newer, { replica: 'writer', peers: [left.transport('writer')] })
  const middle = await open(schema, {
    ...counted('middle'),
    storage,
    peers: [left.transport('middle'), right.transport('middle')],
  })
  const reader = await open(newer, { ...counted('reader'), peers: [right.transport('reader')] })
  const deliver = (recipe: Parameters<typeof writer.items.change>[0]): Promise<void> =>
    new Promise(resolve => {
      const stop = reader.items.subscribe(() => resolve(stop()))
      writer.items.change(recipe)
    })
  const syncMs = await cpuMs(() =>
    deliver(items => {
      for (let i = 0; i < rows; i++) {
        items.at(`row ${i}`).title.set(`title ${i}`)
        items.at(`row ${i}`).amount.set(i)
      }
    }),
  )
  await middle.items.change(items => items.create('saved')).reached('saved')
  while (!reader.items.value.has('saved')) await new Promise(resolve => setTimeout(resolve, 5))
  const disk = [...storage.records().values()].reduce((sum, bytes) => sum + bytes.length, 0)
  received.middle = received.reader = 0
  const changeMs = await cpuMs(async () => {
    for (let i = 0; i < changes; i++) await deliver(items => items.at(`row ${i}`).amount.set(-1))
  })
  const perChange = {
    'bytes in/change': received.middle / changes,
    'bytes forwarded/change': received.reader / changes,
  }
  const unknown = middle.status().schema.unknownBytes
  await Promise.all([writer.close(), middle.close(), reader.close()])
  const openMs = await cpuMs(async () => (await open(schema, { storage })).close())
  return {
    ...perChange,
    'µs/change': (1000 * changeMs) / changes,
    'disk bytes/row': disk / rows,
    'unknownBytes/row': unknown / rows,
    'write and sync ms': syncMs,
    'open ms': openMs,
  }
}

const alive = setInterval(() => {}, 1000)
for (const rows of [10_000, 100_000]) {
  const runs: Record<'declared' | 'unknown', Record<string, number>[]> = { declared: [], unknown: [] }
  for (let i = 0; i < 5; i++) {
    runs.declared.push(await measure(newer as never, rows))
    runs.unknown.push(await measure(older, rows))
  }
  console.log(`${rows} rows: median of 5 runs (first run)`)
  for (const figure of Object.keys(runs.declared[0] ?? {})) {
    const cells = Object.entries(runs).map(([name, all]) => {
      const values = all.map(run => run[figure] as number)
      return `${name} ${values.toSorted((a, b) => a - b)[2]?.toFixed(1)} (${values[0]?.toFixed(1)})`.padEnd(30)
    })
    console.log(`  ${figure.padEnd(24)}${cells.join('')}`)
  }
}
clearInterval(alive)
