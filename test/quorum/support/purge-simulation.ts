// Clients of all releases, two purges and an operator on faulty networks, within the conditions of `purge`.

import type { Outcome } from 'meldkit'
import { checkLinearizable, historyRecorder, type Verdict } from 'meldkit/check'
import type { PurgeableQuorumKv } from 'meldkit/quorum'
import type { VirtualTime } from '../../support/virtual-time'
import { allKeys, model, never, okValue, seeded, upTo, wait } from './kv'
import type { Build } from './kv-builds'
import { down, machinesOf, type Network, through } from './purge-servers'

export interface Setup {
  readonly build: Build
  readonly released: readonly Build[]
  readonly sizes: readonly [n: number, read: number, write: number]
}

export const noCounts = () => ({ ok: 0, resumed: 0, removed: 0, recreated: 0, repaired: 0, listed: 0, overlapped: 0 })

export interface Result {
  readonly verdict: Verdict
  readonly counts: ReturnType<typeof noCounts>
  /** The texts on the servers beyond the records of live keys, after the faults and four more runs. */
  readonly leftovers: readonly string[]
}

type Client = PurgeableQuorumKv<string>

const grace = 4000
const deadline = 500
/** A call's last resumption and its latest request both end within the grace. */
const resumeMsMax = 1500
const lateMsMax = 1200
const callMsMax = resumeMsMax + deadline + lateMsMax
const keys = ['x', 'y', '~z']
const day = 86_400_000

export async function simulatePurges(time: VirtualTime, seed: number, setup: Setup): Promise<Result> {
  const { build, released, sizes } = setup
  const [n, read, write] = sizes
  const random = seeded(seed)
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item
  const { machines, servers, stored } = machinesOf(time.now, n)
  const names = Object.keys(servers)
  const recorder = historyRecorder()
  const counts = noCounts()
  const isEmptying = seed % 2 === 0
  const elapsedMs = time.stopwatch()
  const isOver = (): boolean => elapsedMs() > 25 * grace
  const running: Promise<unknown>[] = []
  let ids = 0
  let lastCallMs = 0
  /** A server that no client can reach. */
  let outage = { server: '', untilMs: 0 }
  for (const machine of Object.values(machines)) machine.offsetMs = Math.floor((random() - 0.5) * 10 * day)

  /** Loses, delays and repeats requests. Now and then it cuts its client off from one server. */
  function faulty(rate: number): Network {
    let cut = { server: '', untilMs: 0, hangs: false }
    return async (send, { server }) => {
      if (random() < rate) cut = { server, untilMs: time.now() + random() * 600, hangs: random() < 0.3 }
      if (cut.server === server && time.now() < cut.untilMs) return cut.hangs ? never() : down()
      if (outage.server === server && time.now() < outage.untilMs) return down()
      const fault = Math.floor(random() / rate)
      await wait(random() * (fault === 0 ? lateMsMax : 8))
      if (fault === 1) return never()
      if (fault === 2) running.push(wait(random() * lateMsMax).then(send))
      if (fault === 3) await send()
      const answer = await send()
      return fault === 4 ? down() : fault === 5 ? never() : answer
    }
  }

  function open(from: Build, network: Network): Client {
    const skewMs = pick([0, 700, -day, day])
    const now = () => time.now() + skewMs
    const newId = () => `${Math.floor(random() * 1000)}-${ids++}`
    return from<string>(through(servers, network), { read, write, deadline, now, random, newId })
  }

  const writers = seed % 6 === 0 ? [build, build] : [build, build, ...released]
  const clients = writers.map(from => ({ from, kv: open(from, faulty(0.01)) }))

  async function call(key: string, name: 'get' | 'put' | 'update' | 'delete'): Promise<void> {
    lastCallMs = elapsedMs()
    const client = pick(clients)
    const kv = random() < 0.2 ? open(client.from, faulty(0.01)) : client.kv
    const input = `${ids++};`
    const make = (options = {}): Promise<Outcome<unknown>> => {
      if (name === 'put') return kv.put(key, input, options)
      return name === 'update' ? kv.update(key, (text = '') => text + input, options) : kv[name](key, options)
    }
    const ageMs = time.stopwatch()
    const invoked = recorder.invoke(input, { name, key, input })
    let outcome = await make(random() < 0.4 ? { deadline: 15 + Math.floor(random() * 25) } : {})
    while (outcome.kind === 'unknown' && ageMs() < resumeMsMax && random() < 0.9) {
      await wait(random() * (resumeMsMax - ageMs()))
      outcome = await make({ operation: outcome.operation })
      if (outcome.kind === 'ok') counts.resumed++
    }
    if (outcome.kind !== 'ok') return void recorder[outcome.kind](invoked)
    recorder.ok(invoked, { output: outcome.value ?? null })
    counts.ok++
    if ((name === 'put' || name === 'update') && removedKeys.delete(key)) counts.recreated++
  }

  /** Concurrent calls on one key, which mostly end with a delete. */
  async function burst(key: string): Promise<void> {
    async function caller(): Promise<void> {
      for (const _ of upTo(pick([1, 2]))) await call(key, pick(['get', 'put', 'update', 'update', 'delete'] as const))
    }
    const callers = upTo(pick([1, 2, 3])).map(caller)
    await Promise.race([Promise.all(callers), wait(300)])
    for (const _ of upTo(2)) await call(key, 'get')
    if (random() < 0.85) await call(key, 'delete')
    await Promise.all(callers)
  }

  async function repeat(pauseMsMax: number, work: () => Promise<unknown>): Promise<void> {
    for (await wait(random() * pauseMsMax); !isOver(); await wait(random() * pauseMsMax)) await work()
  }

  /** Writes a key while a server is unreachable, and reads it when the server is back. */
  async function duringOutage(server: string, key: string): Promise<void> {
    outage = { server, untilMs: time.now() + 300 }
    await wait(20)
    await call(key, pick(['put', 'update', 'delete'] as const))
    await wait(300)
    for (const _ of upTo(3)) await call(key, 'get')
    await call(key, 'delete')
  }

  const removedKeys = new Set<string>()
  let purges = 0
  /** Each run is a new process. Some lose a server in the middle of a step, and some meet calls right then. */
  async function purge(): Promise<void> {
    const network = faulty(0.002)
    const lost = random() < 0.35 ? pick(names) : undefined
    let isLost = false
    const kv = open(build, (send, request) => {
      const key = keys.find(each => request.key === each.replace('~', '~~'))
      if (request.method !== 'replace' || key === undefined) return network(send, request)
      if (random() < 0.2 / n && !isOver()) running.push(burst(key))
      if (request.server === lost) {
        if (!isLost && random() < 0.7) running.push(duringOutage(lost, key))
        isLost = true
        return down()
      }
      return network(send, request).finally(() => stored().includes(request.key) || removedKeys.add(key))
    })
    if (purges++ > 0) counts.overlapped++
    const outcome = await kv.purge({ grace, deadline: 200 })
    purges--
    if (outcome.kind === 'ok') counts.removed += outcome.value.removed
  }

  async function list(): Promise<void> {
    const kv = open(pick([build, ...released]), faulty(0.002))
    if (!('list' in kv)) return
    const calls = keys.map(key => ({ key, invoked: recorder.invoke(`${ids++}`, { name: 'list', key }) }))
    const outcome = await allKeys(kv, { limit: 2 })
    for (const { key, invoked } of calls) {
      if (outcome.kind === 'ok') recorder.ok(invoked, { output: outcome.value.includes(key) })
      else recorder.failed(invoked)
    }
    if (outcome.kind === 'ok') counts.listed++
  }

  /** Empties fewer than `write` servers, mostly during calls, and repairs them before the next ones. */
  async function emptyAndRepair(): Promise<void> {
    if (random() < 0.7) running.push(burst(pick(keys)))
    await wait(random() * 60)
    for (const _ of upTo(write - 1)) machines[pick(names)]!.empty()
    for (let isRepaired = false; !isRepaired; ) {
      await wait(random() * pick([10, grace]))
      const kv = open(pick([build, ...released]), faulty(0.002))
      // The repair of 0.2 cannot scan for keys.
      const canScan: boolean = 'list' in kv
      isRepaired = (await (canScan ? kv.repair() : kv.repair(keys))).kind === 'ok'
    }
    counts.repaired++
    await wait(grace)
  }

  /** One server restarts with its data, and the clock of another jumps. */
  async function disturb(): Promise<void> {
    // A single server's clock measures the grace alone, so its jump counts towards the age of a running call.
    const agesCall = n === 1 && elapsedMs() - lastCallMs <= callMsMax
    const jumpMs = agesCall ? (grace - callMsMax) / 2 : day
    if (random() < 0.5) machines[pick(names)]!.generation++
    else machines.a!.offsetMs += pick([-day, jumpMs])
  }

  const reliable = (): Client => open(build, send => send())
  okValue(await time.wait(reliable().get('first use')))
  await time.pass(1)
  await time.wait(
    Promise.all([
      ...keys.map(key => repeat(7 * grace, () => burst(key))),
      ...upTo(2).map(() => repeat(grace / 2, purge)),
      repeat(2 * grace, () => call(pick(keys), 'get')),
      repeat(4 * grace, list),
      repeat(16 * grace, disturb),
      isEmptying && repeat(10 * grace, emptyAndRepair),
    ]),
  )
  await time.wait(Promise.all(running))
  await time.pass(grace)

  for (const _ of upTo(4)) {
    okValue(await time.wait(reliable().purge({ grace })))
    await time.pass(grace + 1)
  }
  const left = stored()
  const live: string[] = []
  for (const key of keys) {
    const invoked = recorder.invoke(`${ids++}`, { name: 'get', key })
    const value = okValue(await time.wait(reliable().get(key)))
    recorder.ok(invoked, { output: value ?? null })
    if (value !== undefined) live.push(key.replace('~', '~~'))
  }
  const leftovers = left.filter(key => !live.includes(key))
  return { verdict: checkLinearizable(model, recorder.history()), counts, leftovers }
}
