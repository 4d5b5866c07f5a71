// 200 clients race for 2,000 seats, while the process that has their room is killed ten times.

import { type ChildProcess, fork } from 'node:child_process'
import { on, once } from 'node:events'
import { checkLinearizable, type History, historyRecorder, illegal, type Model, verdictText } from 'meldkit/check'
import { type AskOptions, callsOf, open, type Store } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { expect, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { program } from './bundle'
import { type actions, schema } from './race-shop'

const [clientCount, seatCount, killCount] = [200, 2000, 10]
/** Two clients want each seat, at about the same time. */
const purchaseCount = 2 * seatCount
const deadline = '60s'

type Shop = Store<typeof schema>

/**
 * The state is the ticket that has the seat. `buy` returns whether its ticket has it. `change` may be repeated, and
 * `buy` may not.
 */
const seatModel: Model<unknown> = {
  name: 'seat',
  initial: null,
  isRead: ({ name, output }) => name === 'read' || output === false,
  step(holder, { name, input, output, outcome }) {
    if (name === 'read') return output === holder ? holder : illegal
    if (name === 'buy' && holder === input) return illegal
    const next = holder ?? input
    return outcome === 'ok' && output !== (next === input) ? illegal : next
  },
}

async function answerOf<Answer>(child: ChildProcess, key: string): Promise<Answer> {
  for await (const [message] of on(child, 'message', { close: ['exit'] })) if (key in message) return message[key]
  throw new Error('The server has ended by itself.')
}

/** Starts the processes. A killed one is replaced at once, under another port. */
async function startServers(count: number, args: readonly string[], errors: unknown[]) {
  const path = await program('race-server')
  async function start() {
    const child = fork(path, args, { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] })
    onTestFinished(() => void child.kill('SIGKILL'))
    child.on('message', ({ error }: { error?: string }) => error && errors.push(error))
    return { child, port: await answerOf<number>(child, 'port') }
  }
  const servers = await Promise.all(Array.from({ length: count }, start))
  let attempts = 0
  return {
    /** Takes the processes in turn, as a load balancer does. */
    url: () => `ws://127.0.0.1:${servers[attempts++ % count]!.port}/hall`,
    async killOwner(): Promise<void> {
      const asked = servers.map(({ child }) => child.send('status') && answerOf<boolean>(child, 'hasRoom'))
      const at = Math.max(0, (await Promise.all(asked)).indexOf(true))
      servers[at]!.child.kill('SIGKILL')
      await once(servers[at]!.child, 'exit')
      servers[at] = await start()
    },
  }
}

/** Runs the race on `count` processes of `race-server.ts`, and checks its result. */
export async function race(count: number, ...args: [kind: 'level' | 'postgres', where: string]): Promise<void> {
  const errors: unknown[] = []
  const servers = await startServers(count, args, errors)
  const recorder = historyRecorder()
  let [done, kills, interrupted, tickets] = [0, 0, 0, 0]
  let killing: Promise<void> | undefined
  let running = 0

  async function join(credentials: string): Promise<Shop> {
    const socket = { WebSocket: WebSocket as never, url: servers.url, firstMs: 300, mostMs: 600 }
    const store = await open(schema, {
      peers: [webSocket('ws://127.0.0.1', socket)],
      credentials,
      onRefused() {},
      onRejected: rejection => void errors.push(rejection),
      onError: error => void errors.push(error),
    })
    onTestFinished(() => store.close())
    expect(await store.synced({ deadline })).toMatchObject({ kind: 'ok' })
    return store
  }

  /** Kills by the progress of the race, so that a slow machine has the same number of purchases between two kills. */
  function countPurchase(): void {
    if (++done < ((kills + 1) * purchaseCount) / (killCount + 2) || kills === killCount || killing) return
    kills++
    interrupted += running
    killing = servers.killOwner().finally(() => (killing = undefined))
  }

  /** Resolves to true if the ticket has the seat, and to undefined if the call has failed for another reason. */
  async function byAction(store: Shop, who: string, seat: string, otherwise: 'fail' | 'queue') {
    const [calls, ticket] = [callsOf<typeof actions>(store), `t${++tickets}`]
    const call = recorder.invoke(who, { name: 'buy', key: seat, input: ticket })
    // Short deadlines end some waits during a restart. The same operation must then bring the one result.
    let outcome = await calls.buy({ seat, ticket }, { otherwise, deadline: '1s' })
    if (outcome.kind === 'unknown')
      outcome = await calls.buy({ seat, ticket }, { otherwise, deadline, operation: outcome.operation })
    if (outcome.kind === 'unknown') throw new Error(`The call of ${ticket} has no result. ${outcome.reason}`)
    if (outcome.kind === 'ok') expect(outcome.value).toBe(ticket)
    else if (!outcome.reason.includes('Taken')) return void recorder.failed(call)
    recorder.ok(call, { output: outcome.kind === 'ok' })
    return outcome.kind === 'ok'
  }

  /** The same with a plain change. Its buyer writes the order afterwards. */
  async function byChange(store: Shop, who: string, seat: string) {
    const ticket = `direct ${++tickets}`
    for (let isOpen = false; ; isOpen = true) {
      const call = recorder.invoke(who, { name: 'change', key: seat, input: ticket })
      const buy = (options: AskOptions) =>
        store.seats.change((edit, seats) => {
          if (!seats.has(seat)) edit.set(seat, ticket)
          return (seats.get(seat) ?? ticket) === ticket
        }, options)
      let outcome = await buy({ deadline })
      if (outcome.kind === 'unknown') outcome = await buy({ deadline, operation: outcome.operation })
      if (outcome.kind === 'ok') {
        recorder.ok(call, { output: outcome.value })
        if (outcome.value) store.orders.change(orders => orders.set(ticket, seat))
        return outcome.value
      }
      recorder[outcome.kind](call)
      if (outcome.kind === 'failed' && !isOpen) return undefined
    }
  }

  const isDirect = (i: number): boolean => i % 20 === 0 || i % 40 === 1
  // Most buyers do not read the orders, which 200 stores in one process would take long to apply.
  const roleOf = (i: number): string => (isDirect(i) ? 'direct' : i % 20 === 2 ? 'clerk' : 'buyer')
  const clients = await Promise.all(Array.from({ length: clientCount }, (_, i) => join(roleOf(i))))
  const pairs = clientCount / 2
  await Promise.all(
    clients.map(async (store, i) => {
      for (let number = i % pairs; number < seatCount; number += pairs) {
        const [who, seat] = [`client ${i}`, `seat ${number}`]
        const buy = () =>
          isDirect(i) ? byChange(store, who, seat) : byAction(store, who, seat, i % 3 ? 'queue' : 'fail')
        running++
        while ((await buy()) === undefined) await store.synced({ deadline })
        running--
        countPurchase()
      }
      expect(await store.synced({ deadline })).toMatchObject({ kind: 'ok' })
    }),
  )
  await killing
  expect(kills).toBe(killCount)
  expect(interrupted, 'purchases under way at the kills').toBeGreaterThan(killCount)

  const auditor = await join('clerk')
  const reads = Array.from({ length: seatCount }, (_, i) =>
    recorder.invoke(`auditor ${i}`, { name: 'read', key: `seat ${i}` }),
  )
  const read = await auditor.seats.read({ deadline })
  if (read.kind !== 'ok') throw new Error(read.reason)
  reads.forEach((call, i) => recorder.ok(call, { output: read.value.get(`seat ${i}`) ?? null }))
  const history = recorder.history()
  const verdict = checkLinearizable(seatModel, history)
  expect(verdict.kind, verdictText(verdict)).toBe('ok')
  expect(checkLinearizable(seatModel, withSecondSale(history)).kind).toBe('violation')

  const sold = [...read.value].map(([seat, ticket]) => `${ticket}: ${seat}`).sort()
  expect(sold).toHaveLength(seatCount)
  expect([...auditor.orders.value].map(([ticket, seat]) => `${ticket}: ${seat}`).sort()).toEqual(sold)
  const readers = clients.filter((_, i) => roleOf(i) !== 'buyer')
  await expect.poll(() => readers.every(({ orders }) => orders.value.size === seatCount)).toBe(true)
  const byCalls = sold.filter(sale => !sale.startsWith('direct')).length
  expect([auditor.sales.value, byCalls > 0 && byCalls < seatCount]).toEqual([byCalls, true])
  expect(clients.flatMap(store => callsOf<typeof actions>(store).pending)).toEqual([])
  expect([auditor.status().recovering, errors]).toEqual([{}, []])
}

/** The history of a server that has sold one seat twice. */
function withSecondSale(history: History): History {
  const at = history.findIndex(({ output }) => output === false)
  return history.map((operation, i) => (i === at ? { ...operation, output: true } : operation))
}
