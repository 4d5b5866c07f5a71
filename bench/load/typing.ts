/** The jobs on one document with many clients. */

import type { Run } from '../shared/attempts'
import { pause } from '../shared/clock'
import type { Figures } from '../shared/figures'
import { latencies, quantiles } from '../shared/latency'
import { type Clients, during, expectAll, expectSame, restMs, type Server, withRoles } from './processes'

const names = ['document']
/** Typing and observed clients get their own process, because one with a thousand clients adds latency itself. */
const observers = 20
const typers = Array.from({ length: observers / 2 }, (_, i) => 2 * i)
const watchers = typers.map(typer => typer + 1)
/** Characters per second for each typist. */
const rate = 10

/** Measures with one typist, and with ten. */
export const typing =
  (clients: number) =>
  (run: Run): Promise<Figures> =>
    withRoles(run, ['server', 'clients', 'clients'], async (server, few, many) => {
      const count = Math.max(2 * observers, Math.round(clients * run.scale))
      const port = await server.call('serve', names, { letters: 0, rows: 0 })
      await connectMixed(`ws://127.0.0.1:${port}`, count, few, many)
      // This character has arrived everywhere once all clients are connected.
      await few.call('type', [0], 1, 1)
      await expectAll([few, many], { letters: 1, rows: 0 })
      await pause(restMs)
      const all = { server, few, many, count }
      await warmUp(all, typers.slice(0, 1))
      const { p50, p99, cpu, bytes } = await whileTyping(all, typers.slice(0, 1), Math.max(0.5, 3 * run.scale))
      await warmUp(all, typers)
      const ten = await whileTyping(all, typers, Math.max(0.5, 1.5 * run.scale))
      // A plain broadcast has no order that all agree on.
      if (run.peer !== 'broadcast') await expectSame([few, many])
      return {
        clients,
        p50,
        p99,
        cpu,
        bytes,
        tenP50: ten.p50,
        tenP99: ten.p99,
        tenCpu: ten.cpu,
      }
    })

/** Runs `work` with a new server and idle clients, before the first keystroke. The observers connect first. */
function withIdleClients(run: Run, clients: number, work: (all: All) => Promise<Figures>): Promise<Figures> {
  return withRoles(run, ['server', 'clients', 'clients'], async (server, few, many) => {
    const count = Math.max(2 * observers, Math.round(clients * run.scale))
    const content = { letters: 0, rows: 1 }
    const url = `ws://127.0.0.1:${await server.call('serve', names, content)}`
    await few.call('connect', { url, names, first: 0, count: observers })
    await many.call('connect', { url, names, first: observers, count: count - observers })
    await expectAll([few, many], content)
    await pause(restMs)
    const figures = await work({ server, few, many, count })
    await expectSame([few, many])
    return figures
  })
}

/** One client types from the first keystroke of the document on, without a warm-up. */
export const oneTypist =
  (clients: number) =>
  (run: Run): Promise<Figures> =>
    withIdleClients(run, clients, all => whileTyping(all, [0], Math.max(0.5, 6 * run.scale)))

/** One client types for a second, and then 1,000 more keystrokes. All figures but `first` are those of the 1,000. */
export const longTypist =
  (clients: number) =>
  (run: Run): Promise<Figures> =>
    withIdleClients(run, clients, async all => {
      const { first } = await whileTyping(all, [0], 1)
      return { ...(await whileTyping(all, [0], Math.max(0.5, (1000 / rate) * run.scale))), first }
    })

/** One client types 100 keystrokes, and pauses for 2 s after every ten. Returns the server's costs per keystroke. */
export const pausingTypist =
  (clients: number) =>
  (run: Run): Promise<Figures> =>
    withIdleClients(run, clients, async ({ server, few, many }) => {
      const bursts = Math.ceil(10 * run.scale)
      const letters = bursts * rate
      // The acknowledgements of the first sync must be over.
      await pause(restMs)
      const used = await during(server, async () => {
        for (let i = 0; i < bursts; i++) {
          await few.call('type', [0], rate, 1)
          await pause(1000 / rate + 2000)
        }
        await pause(2 * restMs)
      })
      await expectAll([few, many], { letters, rows: 1 })
      return { reads: used.reads / letters, cpu: used.cpuMs / letters }
    })

/** Connects both groups in turns, so that those observed are among the first, the last and all between. */
async function connectMixed(url: string, count: number, few: Clients, many: Clients): Promise<void> {
  const others = count - observers
  for (let i = 0; i < observers; i++) {
    const [from, to] = [Math.round((others * i) / observers), Math.round((others * (i + 1)) / observers)]
    await many.call('connect', { url, names, first: observers + from, count: to - from })
    await few.call('connect', { url, names, first: i, count: 1 })
  }
}

interface All {
  readonly server: Server
  readonly few: Clients
  readonly many: Clients
  readonly count: number
}

async function warmUp({ few, many }: All, typers: readonly number[]): Promise<void> {
  const due = await few.call('type', typers, rate, 1)
  await expectAll([few, many], { letters: due.at(-1)?.count as number, rows: 0 })
}

/** Measures until all clients have received the typed text. `first` is the first keystroke at its last observer. */
async function whileTyping({ server, few, many, count }: All, typers: readonly number[], seconds: number) {
  await few.call('watch', watchers)
  let due: Awaited<ReturnType<typeof few.call<'type'>>> = []
  const used = await during(server, async () => {
    due = await few.call('type', typers, rate, seconds)
    await expectAll([few, many], { letters: due.at(-1)?.count as number, rows: 0 })
    await pause(restMs)
  })
  const ages = (await few.call('watched')).map(seen => [...latencies(due, seen)])
  const first = Math.max(...ages.map(([age]) => age as number))
  const [p50, p99] = quantiles(Float64Array.from(ages.flat()), [0.5, 0.99])
  return { first, p50, p99, cpu: used.cpuMs / due.length, bytes: used.bytes / due.length / count }
}
