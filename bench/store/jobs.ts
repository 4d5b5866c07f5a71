/** The jobs for stores. Each returns figures by name, and omits those that it did not reach. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Run } from '../shared/attempts'
import { type Child, startChild, withStarted } from '../shared/children'
import type { Figures } from '../shared/figures'
import { latencies, quantiles } from '../shared/latency'
import type { Actions } from './actions'

/** The timeout for waiting on a store. */
const limitMs = 60_000
const missing = 10

type Side = Child<Actions>

/** Runs `work` with new processes for a store, and ends them. */
const withChildren = <R>(
  file: string,
  peer: string,
  n: number,
  work: (...children: Side[]) => Promise<R>,
): Promise<R> =>
  withStarted(
    Array.from({ length: n }, () => startChild<Actions>(file, [peer])),
    work,
  )

/** Runs `work` with a connected server and client. */
async function pair<R>(run: Run, work: (server: Side, client: Side) => Promise<R>): Promise<R> {
  return withChildren(run.file, run.peer, 2, async (...[server, client]) => {
    await meet(server as Side, client as Side)
    return work(server as Side, client as Side)
  })
}

async function meet(server: Side, client: Side): Promise<void> {
  const { key, port } = await server.call('serve', {}, 0, true)
  await client.call('connect', port, key, {})
  // Exchange changes in both directions, so that the connection is up and both are warm.
  await server.call('produce', 1)
  const first = await server.call('count')
  await expectCount(client, first, 'the first changes of the server')
  await client.call('produce', 1)
  await expectCount(server, await client.call('count'), 'the first changes of the client')
}

async function expectCount(child: Side, count: number, what: string): Promise<number> {
  const at = await child.call('untilCount', count, limitMs)
  if (at === undefined) throw new Error(`${what} did not come: ${await child.call('count')} of ${count}`)
  return at
}

/** Checks that both show the expected value. Waits briefly for messages in flight. */
async function expectSame(a: Side, b: Side, count?: number): Promise<void> {
  for (let i = 0; ; i++) {
    const [one, other] = await Promise.all([a.call('digest'), b.call('digest')])
    if (one === other) break
    if (i === 20) throw new Error('The two sides do not show the same.')
    await a.call('idle', 100)
  }
  const found = await a.call('count')
  if (count !== undefined && found !== count) throw new Error(`Expected the sum ${count}, found ${found}.`)
}

/** Both sides change the same entries and the counter at once. */
export async function convergence(run: Run): Promise<Figures> {
  return pair(run, async (server, client) => {
    const before = await server.call('count')
    const sides = [server, client]
    await Promise.all(sides.map(side => side.call('fill', 100)))
    const made = await Promise.all(
      sides.map((side, i) => side.call('put', 0, 5, 100 + i).then(() => side.call('produce', 20))),
    )
    const sum = made.reduce((sum, { made }) => sum + made, before)
    for (const side of sides) await expectCount(side, sum, 'changes of both sides')
    await expectSame(server, client, sum)
    return { sum }
  })
}

/** Times a change with a subscriber and no peers. */
export async function local({ file, peer, scale }: Run): Promise<Figures> {
  return withChildren(file, peer, 1, async (...[child]) => {
    const alone = child as Side
    await alone.call('alone')
    const times = Math.max(1000, Math.round((peer === 'automerge-repo' ? 5_000 : 50_000) * scale))
    await alone.call('changeMicros', times)
    const { wall, cpu } = await alone.call('changeMicros', times)
    return { wall, cpu }
  })
}

/** Measures the throughput of replicated increments, and the latency of a single one. */
export async function replicate(run: Run): Promise<Figures> {
  return pair(run, async (server, client) => {
    const [cold, warm] = [await lone(server, client, run), await lone(server, client, run)]
    const ms = 2000 * run.scale
    const before = await client.call('count')
    await client.call('produce', ms / 2).then(({ made }) => expectCount(server, before + made, 'the warm-up'))
    const single = await rate(server, client, 'produce', ms)
    const grouped = await rate(server, client, 'produceAtOnce', ms)
    await expectSame(server, client, await client.call('count'))
    return {
      perSecond: single,
      perSecondAtOnce: grouped,
      p50: cold[0],
      p99: cold[1],
      warmP50: warm[0],
      warmP99: warm[1],
    }
  })
}

/** Returns the median and the 99th percentile of the latency of single changes. */
async function lone(server: Side, client: Side, { scale }: Run): Promise<readonly (number | undefined)[]> {
  await server.call('record')
  const before = await client.call('count')
  const at = await client.call('lone', Math.round(500 * scale), 5)
  await expectCount(server, before + at.length, 'lone changes')
  const due = at.map((made, i) => ({ made, count: before + i + 1 }))
  return quantiles(latencies(due, await server.call('recorded')), [0.5, 0.99])
}

async function rate(server: Side, client: Side, how: 'produce' | 'produceAtOnce', ms: number): Promise<number> {
  const before = await client.call('count')
  const { made, startMs } = await client.call(how, ms)
  const end = await expectCount(server, before + made, 'increments')
  return (made / (end - startMs)) * 1000
}

/** An empty client meets a server with a large map. */
export async function firstSync(run: Run): Promise<Figures> {
  return withChildren(run.file, run.peer, 2, async (...children) => {
    const [server, client] = children as [Side, Side]
    const size = Math.round(100_000 * run.scale)
    const { key, port } = await server.call('serve', {}, 0, true)
    await server.call('fill', size)
    await server.call('idle', 1000)
    for (const child of [server, client]) await child.call('watch')
    const started = client.call('connect', port, key, {})
    const startMs = await started
    const at = await client.call('untilMap', size, undefined, limitMs)
    if (at === undefined) throw new Error('The map did not come.')
    await client.call('idle', 200)
    const blocks = [await server.call('block'), await client.call('block')] as const
    const { received, sent } = await server.call('traffic')
    await expectSame(server, client)
    return {
      ms: at - startMs,
      bytes: received + sent,
      snapshot: await server.call('snapshotBytes'),
      serverBlock: blocks[0].ms,
      clientBlock: blocks[1].ms,
    }
  })
}

/** The client misses ten changed entries, and reconnects without a restart. */
export async function reconnect(run: Run): Promise<Figures> {
  return withChildren(run.file, run.peer, 2, async (...children) => {
    const [server, client] = children as [Side, Side]
    const size = Math.round(100_000 * run.scale)
    const { key, port } = await server.call('serve', {}, 0, true)
    await server.call('fill', size)
    await client.call('connect', port, key, {})
    await client.call('untilMap', size, undefined, limitMs)
    await client.call('idle', 1000)
    await server.call('cut')
    await server.call('put', 0, missing, 7)
    await server.call('idle', 100)
    await server.call('reset')
    await server.call('listen', port)
    return caughtUp(server, client, size)
  })
}

async function caughtUp(server: Side, client: Side, size: number): Promise<Figures> {
  const at = await client.call('untilMap', size, [0, missing, 7], limitMs)
  if (at === undefined) throw new Error('The missing entries did not come.')
  // Include the acknowledgements that follow.
  await client.call('idle', 100)
  const { received, sent, turns } = await server.call('traffic')
  await expectSame(server, client)
  return { bytes: received + sent, turns }
}

/** The same after both were started again from their disks. */
export async function restart(run: Run): Promise<Figures> {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-bench-'))
  const place = (side: string) => ({ folder: join(folder, side) })
  for (const side of ['server', 'client']) mkdirSync(join(folder, side))
  const size = Math.round(100_000 * run.scale)
  try {
    await withChildren(run.file, run.peer, 2, async (...children) => {
      const [server, client] = children as [Side, Side]
      const { key, port } = await server.call('serve', place('server'), 0, true)
      await server.call('fill', size)
      await client.call('connect', port, key, place('client'))
      await client.call('untilMap', size, undefined, limitMs)
      // Wait for stores that save with a delay.
      await client.call('idle', 2000)
      await client.call('close')
      await server.call('close')
    })
    await withChildren(run.file, run.peer, 1, async (...[server]) => {
      await (server as Side).call('serve', place('server'), 0, false)
      await (server as Side).call('put', 0, missing, 7)
      await (server as Side).call('idle', 2000)
      await (server as Side).call('close')
    })
    return await withChildren(run.file, run.peer, 2, async (...children) => {
      const [server, client] = children as [Side, Side]
      const { key, port } = await server.call('serve', place('server'), 0, true)
      await client.call('connect', port, key, place('client'))
      return caughtUp(server, client, size)
    })
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** One point of the load curve. */
export async function load(run: Run, offered: number): Promise<Figures> {
  const seconds = Math.max(0.5, 2 * run.scale)
  const graceMs = 2000
  return pair(run, async (server, client) => {
    await client.call('openLoop', Math.min(offered, 10_000), seconds / 3, graceMs)
    await expectCount(server, await client.call('count'), 'the warm-up')
    await server.call('record')
    const before = await client.call('count')
    const { startMs, intended, made } = await client.call('openLoop', offered, seconds, graceMs)
    await server.call('untilCount', before + made, 5000)
    const all = Array.from({ length: intended }, (_, i) => {
      return { made: startMs + (i / offered) * 1000, count: before + i + 1 }
    })
    const seen = await server.call('recorded')
    const [p50, p90, p99, p999] = quantiles(latencies(all, seen), [0.5, 0.9, 0.99, 0.999])
    const last = seen.counts.at(-1) ?? before
    return { offered, p50, p90, p99, p999, carried: (last - before) / intended }
  })
}
