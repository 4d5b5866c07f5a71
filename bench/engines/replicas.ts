/** The total eventual writes per second of several replicas. Each has its own core, and receives all writes. */
import { once } from 'node:events'
import { MessageChannel, type MessagePort, parentPort, Worker, workerData } from 'node:worker_threads'
import { eventual, lwwMap } from 'meldkit'
import { randomFrom, randomInt } from 'meldkit/quorum'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { messagePort } from 'meldkit/transport/message-port'
import { median } from '../shared/figures'

const schema = { map: eventual(lwwMap<number>()) }
const keys = 10_000
const turn = () => new Promise<void>(resolve => setImmediate(resolve))
const cpuMs = () => {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

/** Processor time, in milliseconds. */
export interface ServiceTimes {
  /** One write without peers. */
  readonly write: number
  /** The overhead of one message, at both ends. */
  readonly message: readonly number[]
  /** Each write in a message, at both ends. */
  readonly entry: number
}

/** Measures one store alone, and then one that writes to another, a few and many at a time. */
export async function serviceTimes(rounds: number): Promise<ServiceTimes> {
  const hub = inProcessHub()
  // A listening store does not keep the process alive.
  const held = setInterval(() => {}, 60_000)
  const alone = await open(schema, { replica: 'alone', store: 'alone' })
  const [one, other] = [
    await open(schema, { replica: 'one', peers: [hub.transport('one')] }),
    await open(schema, { replica: 'two', peers: [hub.transport('two')] }),
  ]
  let number = 0
  /** Writes, and waits until the watched store has all writes. */
  async function burst(store: typeof one, size: number, watched: typeof one): Promise<number> {
    const begun = cpuMs()
    for (let at = 0; at < size; at++) {
      const value = ++number
      store.map.change(map => map.set(`${value % keys}`, value))
    }
    const last = number
    const isThere = () => watched.map.value.get(`${last % keys}`) === last
    // Subscribe, because polling would add CPU time.
    if (!isThere())
      await new Promise<void>(resolve => {
        const end = watched.map.subscribe(() => {
          if (!isThere()) return
          end()
          resolve()
        })
      })
    else await turn()
    return cpuMs() - begun
  }
  const many = 500
  for (let at = 0; at < 2 * keys; at += many) await Promise.all([burst(alone, many, alone), burst(one, many, other)])
  const [writes, few, full]: [number[], number[], number[]] = [[], [], []]
  for (let round = 0; round < rounds; round++) {
    writes.push((await burst(alone, many, alone)) / many)
    few.push(await burst(one, 1, other))
    full.push(await burst(one, many, other))
  }
  clearInterval(held)
  await Promise.all([alone, one, other].map(store => store.close()))
  const [write, single, group] = [writes, few, full].map(all => median(all) as number) as [number, number, number]
  return {
    write,
    message: few.map(ms => Math.max(0, ms - write)),
    entry: Math.max(0, (group - single) / (many - 1) - write),
  }
}

const rest = () => new Promise<void>(resolve => setTimeout(resolve, 1))

/** The time for which a node batches changes. */
const gatherMs = 5

/**
 * Simulates replicas that write whenever they have nothing to receive. Returns writes per second.
 *
 * Each end pays half the cost of a message, and each write goes to each other replica once.
 */
export function simulate(n: number, { write, message, entry }: ServiceTimes, forMs = 2000): number {
  let random = randomFrom(n)
  const drawn = () => {
    const [at, next] = randomInt(random, message.length)
    random = next
    return (message[at] as number) / 2
  }
  const replicas = Array.from({ length: n }, () => ({ nowMs: 0, writes: 0, fresh: 0, inbox: [] as [number, number][] }))
  for (let endMs = gatherMs; endMs <= forMs; endMs += gatherMs) {
    for (const replica of replicas) {
      for (; replica.nowMs < endMs; ) {
        const next = replica.inbox[0]
        if (next !== undefined && next[0] <= replica.nowMs) {
          replica.inbox.shift()
          replica.nowMs += drawn() + (next[1] * entry) / 2
        } else {
          replica.nowMs += write
          replica.fresh++
        }
      }
    }
    for (const replica of replicas) {
      for (const other of replicas) {
        if (other === replica || replica.fresh === 0) continue
        replica.nowMs += drawn() + (replica.fresh * entry) / 2
        other.inbox.push([endMs, replica.fresh])
      }
      replica.writes += replica.fresh
      replica.fresh = 0
    }
  }
  // The time to receive the remaining backlog counts too.
  const late = Math.max(
    ...replicas.map(
      ({ nowMs, inbox }) => nowMs + inbox.reduce((sum, [, size]) => sum + drawn() + (size * entry) / 2, 0),
    ),
  )
  return (1000 * replicas.reduce((sum, { writes }) => sum + writes, 0)) / late
}

/** The same with real stores, each in its own thread. Timed until all have converged. */
export async function real(n: number, forMs: number): Promise<number> {
  const ports: MessagePort[][] = Array.from({ length: n }, () => [])
  for (let a = 0; a < n; a++)
    for (let b = a + 1; b < n; b++) {
      const { port1, port2 } = new MessageChannel()
      ports[a]?.push(port1)
      ports[b]?.push(port2)
    }
  const workers = ports.map((own, at) => {
    return new Worker(new URL(import.meta.url), { workerData: { at, n, ports: own, forMs }, transferList: own })
  })
  const all = async (word?: unknown): Promise<number[]> => {
    const answers = workers.map(async worker => (await once(worker, 'message'))[0] as number)
    if (word !== undefined) for (const worker of workers) worker.postMessage(word)
    return Promise.all(answers)
  }
  try {
    await all()
    const begunMs = performance.now()
    const writes = await all('write')
    await all(writes)
    return (1000 * writes.reduce((sum, each) => sum + each, 0)) / (performance.now() - begunMs)
  } finally {
    await Promise.all(workers.map(worker => worker.terminate()))
  }
}

/** Lets V8 optimize the write path. */
async function warmUp(): Promise<void> {
  const store = await open(schema, { replica: 'warm', store: 'warm' })
  for (let number = 0; number < 2 * keys; number++) {
    store.map.change(map => map.set(`${number % keys}`, number))
    if (number % 100 === 0) await turn()
  }
  await store.close()
}

/** The body of a replica's thread. It writes its own keys, and finally an end marker. */
export async function runReplica(): Promise<void> {
  const port = parentPort as MessagePort
  const { at, n, ports, forMs } = workerData as { at: number; n: number; ports: MessagePort[]; forMs: number }
  await warmUp()
  const peers = ports.map(each => messagePort(each))
  const store = await open(schema, { replica: `r${at}`, peers })
  const until = async (isSo: () => boolean) => {
    while (!isSo()) await rest()
  }
  await until(() => Object.values(store.status().peers).filter(({ isConnected }) => isConnected).length === n - 1)
  const received = once(port, 'message')
  port.postMessage(0)
  await received
  const begunMs = performance.now()
  let writes = 0
  while (performance.now() - begunMs < forMs) {
    for (let each = 0; each < 100; each++) {
      const number = ++writes
      store.map.change(map => map.set(`${at} ${number % (keys / n)}`, number))
    }
    await turn()
  }
  store.map.change(map => map.set(`end ${at}`, writes))
  const ended = once(port, 'message')
  port.postMessage(writes)
  const [totals] = (await ended) as [readonly number[]]
  await until(() => totals.every((total, of) => store.map.value.get(`end ${of}`) === total))
  port.postMessage(0)
}
