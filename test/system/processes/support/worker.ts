// A child process with a store. It runs the parent's commands, checks every batch, and can be killed at any moment.

import { createHash } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import type { Outcome } from 'meldkit'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { open, type Receipt, type StrongRegisterHandle } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { WebSocket } from 'ws'
import { logProblem, seenIn } from './log'
import { lyingStorage } from './lying-storage'
import {
  type LocalOrder,
  type Order,
  type Report,
  type Shown,
  type StrongOrder,
  schema,
  type WorkerConfig,
} from './orders'

const config = JSON.parse(process.argv[2] ?? '') as WorkerConfig
/** Exit with the parent. */
process.on('disconnect', () => process.exit())

const sendReport = (report: Report): void => {
  process.send?.(report)
}
const wrong = (text: string): void => sendReport({ kind: 'wrong', text: `${config.name}: ${text}` })
process.on('uncaughtException', error => wrong(String(error.stack)))
process.on('unhandledRejection', error => wrong(String(error instanceof Error ? error.stack : error)))

mkdirSync(config.folder, { recursive: true })
const disk = classicLevelStorage(config.folder)
const server = webSocketServer({ port: 0, host: '127.0.0.1' })
const backoff = { firstMs: 20, mostMs: 200, connectMs: 500 }
const store = await open(schema, {
  replica: config.name,
  members: config.members,
  storage: config.isLying ? lyingStorage(disk) : disk,
  peers: [server, ...config.ways.map(url => webSocket(url, { WebSocket: WebSocket as never, ...backoff }))],
  sync: { heartbeatMs: 200 },
  connections: { keepAliveMs: 300, handshakeMs: 1000 },
  onError: error => wrong(String(error instanceof Error ? error.stack : error)),
  onRefused: (peer, reason) => {
    if (reason.startsWith('input was refused')) wrong(`${peer}: ${reason}`)
  },
})
/** Identifies this instance in the log. A killed instance may have written entries that were lost. */
const session = `${config.name}.${Date.now()}`
let entries = 0

store.subscribe(({ items, twins, log }) => {
  if (items.size !== twins.size || [...items].some(item => !twins.has(item))) {
    wrong(`half of a transaction is here: ${items.size} items, ${twins.size} twins`)
  }
  const problem = logProblem(log)
  if (problem !== undefined) wrong(problem)
})

async function follow(number: number, receipt: Receipt): Promise<void> {
  for (const level of ['saved', 'majority'] as const) {
    if ((await receipt.reached(level)).kind === 'ok') sendReport({ kind: 'safe', number, level })
  }
}

function make(id: number, order: LocalOrder): void {
  const { number } = order
  if (order.do === 'add') {
    const receipt = store.transaction('eventual', edit => {
      edit.items.add(number)
      edit.twins.add(number)
      edit.hits.increment()
      edit.marks.set(`k${number % 5}`, number)
    })
    sendReport({ kind: 'made', id })
    void follow(number, receipt)
    return
  }
  const seen = seenIn(store.log.value)
  const dot = [session, ++entries] as const
  const receipt = store.transaction('causal', edit => {
    edit.log.add(JSON.stringify([...dot, number, seen]))
    edit.notes.insert(Math.min(order.at, store.notes.value.length), `${number};`)
  })
  sendReport({ kind: 'made', id, dot, seen })
  void follow(number, receipt)
}

const deadline = 1000

/** Runs an operation, and resumes it once if its outcome is unknown. */
async function ask<T>(attempt: (options: object) => Promise<Outcome<T>>): Promise<Outcome<T>> {
  const first = await attempt({ deadline })
  return first.kind === 'unknown' && first.operation !== undefined
    ? attempt({ deadline, operation: first.operation })
    : first
}

const register = (key: string): StrongRegisterHandle<number> => store[key as 'r0']

function answerOf(order: StrongOrder): Promise<Outcome<unknown>> {
  const { key } = order
  if (order.do === 'members') {
    return order.add.length > 0
      ? store.members.add(order.add, { deadline: 20_000 })
      : store.members.remove(order.remove, { deadline: 20_000 })
  }
  if (order.do === 'write') return ask(options => register(key).update(() => order.value, options))
  if (order.do === 'cas')
    return ask(options => register(key).update(value => (value === order.from ? order.to : value), options))
  const isRead = order.do === 'read'
  if (key === 'bank') {
    const step = isRead ? 0 : 1
    return ask(options =>
      store.update(['left', 'right'], ({ left, right }) => ({ left: left + step, right: right - step }), options),
    )
  }
  if (isRead) return key === 'count' ? store.count.read({ deadline }) : register(key).read({ deadline })
  return ask(options =>
    store.count.change((edit, value) => {
      edit.increment()
      return value + 1
    }, options),
  )
}

async function carryOut(id: number, order: StrongOrder): Promise<void> {
  const outcome = await answerOf(order)
  if (outcome.kind !== 'ok') {
    sendReport({ kind: 'answered', id, outcome: outcome.kind, reason: outcome.reason })
    return
  }
  let { value } = outcome
  if (order.key === 'bank') {
    const { left, right } = value as { readonly left: number; readonly right: number }
    if (left + right !== 0) wrong(`the bank has ${left} and ${right}`)
    value = left
  }
  sendReport({ kind: 'answered', id, outcome: 'ok', value })
}

function shown(): Shown {
  return {
    hash: createHash('sha1').update(store.export()).digest('hex'),
    items: [...store.items.value],
    notes: [...store.log.value].map(entry => JSON.parse(entry)[2] as number),
    hits: store.hits.value,
    status: JSON.stringify(store.status()),
  }
}

process.on('message', (order: Order) => {
  if (order.do === 'show') sendReport({ kind: 'shown', id: order.id, shown: shown() })
  else if (order.do === 'add' || order.do === 'note') make(order.id, order)
  else void carryOut(order.id, order)
})
sendReport({ kind: 'open', port: server.address()?.port ?? 0, session })
