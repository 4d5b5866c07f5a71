// Measures one job of one library in a new process: `side LIBRARY JOB ROWS`. Prints the figures as JSON.

import { deepStrictEqual } from 'node:assert'
import { below, random } from '../shared/random'
import { type Customer, isLarge, type Job, label, type Order, pageSize } from './peer'

const [library, job, rows] = process.argv.slice(2) as [string, Job, string]
const peer = library === 'meldkit' ? (await import('./meldkit')).meldkit : (await import('./db-ivm')).dbIvm

const isSorted = job === 'sort' || job === 'page'
const ordersPerCustomer = 50
const orderCount = Number(rows)
const customerCount = orderCount / ordersPerCustomer
const next = random(1)
// Amounts are unique, so that both libraries have one right order.
let serial = 0
const amount = (): number => below(next, 1_000_000) + ++serial / 2 ** 20
const orders = new Map<string, Order>()
const customers = new Map<string, Customer>()
for (let i = 0; i < orderCount; i++) orders.set(`o${i}`, { customer: `c${i % customerCount}`, cents: amount() })
for (let i = 0; i < customerCount; i++) customers.set(`c${i}`, { name: `name ${i}` })
const running = await peer(job, { orders, customers })

/** Writes a random row, and returns the function that updates the view. An order also moves to another customer. */
function write(): () => void {
  const at = below(next, customerCount)
  if (job === 'rename') {
    const before = customers.get(`c${at}`) as Customer
    const after = { name: `renamed ${++serial}` }
    customers.set(`c${at}`, after)
    const orderKeys = Array.from({ length: ordersPerCustomer }, (_, i) => `o${at + i * customerCount}`)
    return running.setCustomer(`c${at}`, before, after, orderKeys)
  }
  const key = `o${below(next, orderCount)}`
  const before = orders.get(key) as Order
  const after = { customer: `c${at}`, cents: amount() }
  orders.set(key, after)
  return running.setOrder(key, before, after)
}

function cpuMilliseconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

/** The clock also counts other processes, and CPU time also counts background threads. So the smaller one is used. */
function millisecondsOf(work: () => void): number {
  const cpuStart = cpuMilliseconds()
  const start = performance.now()
  work()
  return Math.min(performance.now() - start, cpuMilliseconds() - cpuStart)
}

/** Returns the mean microseconds of some changes, or of as many as fit in two seconds. */
function microsecondsPerChange(changes: number): number {
  let [total, done] = [0, 0]
  for (; done < changes && total < 2000; done++) total += millisecondsOf(write())
  return (1000 * total) / done
}

function heapMegabytes(): number {
  globalThis.gc?.()
  return process.memoryUsage().heapUsed / 1e6
}

function expected(): [string, unknown][] {
  if (job === 'filter') return [...orders].filter(([, order]) => isLarge(order))
  if (isSorted)
    return [...orders].sort(([, a], [, b]) => a.cents - b.cents).slice(0, job === 'page' ? pageSize : undefined)
  if (job === 'join' || job === 'rename')
    return [...orders].map(([key, order]) => [key, label(order, customers.get(order.customer))])
  const combine = job === 'max' ? Math.max : (a: number, b: number) => a + b
  const sums = new Map<string, number>()
  for (const { customer, cents } of orders.values()) sums.set(customer, combine(sums.get(customer) ?? 0, cents))
  return [...sums]
}

const heapBefore = heapMegabytes()
const first = millisecondsOf(running.start)
const heap = heapMegabytes() - heapBefore
const cold = microsecondsPerChange(100)
microsecondsPerChange(10_000)
const warm = microsecondsPerChange(20_000)

const comparable = (entries: Iterable<readonly [string, unknown]>) => {
  const lines = Array.from(entries, ([key, row]) => `${key} ${JSON.stringify(row, ['customer', 'cents'])}`)
  return isSorted ? lines : lines.sort()
}
deepStrictEqual(comparable(running.result()), comparable(expected()))
console.log(JSON.stringify({ warm, cold, first, heap }))
