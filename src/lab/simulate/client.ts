/** Simulated clients. Each sends one request at a time, retries or abandons it, and records the outcome. */

import { operationId } from '../../core/base/operation-id'
import type { Outcome } from '../../core/base/outcome'
import type { Operation } from '../check/history'
import { arrivalTime } from './network'
import { enqueue, entryKind } from './queue'
import type { Action } from './schedule'
import { traceText } from './trace-text'
import { type Asked, type ClientCell, countFault, fail, type NodeCell, rollNext, runAt, type World } from './world'

type RequestAction = Extract<Action, { readonly kind: 'request' }>

export function addClients(world: World): void {
  for (const action of world.schedule.actions) {
    if (action.kind !== 'request') continue
    world.openOperations++
    while (world.clients.length <= action.client) {
      const index = world.clients.length
      const name = `c${index + 1}`
      world.clients.push({ index, process: name, generation: 1, operations: 0, asked: undefined, turns: [] })
    }
  }
}

/** Sends a request, or queues it if the client is busy. */
export function takeTurn(world: World, action: number): void {
  const request = world.schedule.actions[action] as RequestAction
  const client = world.clients[request.client] as ClientCell
  client.turns.push(action)
  if (client.asked === undefined) askNext(world, client)
}

function askNext(world: World, client: ClientCell): void {
  const action = client.turns.shift()
  if (action === undefined) return
  const { request, to, retries, patienceUs } = world.schedule.actions[action] as RequestAction
  const operation = operationId(client.process, ++client.operations)
  // After the faults stop, only the nodes in `core` must answer.
  const first = world.isCalm && !world.core.includes(to) ? (world.core[rollNext(world) % world.core.length] ?? to) : to
  const asked = { operation, action, request, to: first, call: world.now, retriesLeft: retries, attempt: 0, patienceUs }
  client.asked = asked
  ask(world, client, asked)
}

function ask(world: World, client: ClientCell, asked: Asked): void {
  asked.attempt++
  const node = world.byName.get(asked.to)
  const { operation } = asked
  world.log?.({ client: client.process, to: asked.to, kind: 'request', operation, text: traceText(asked.request) })
  if (node !== undefined) {
    enqueue(world.queue, delayed(world, client), entryKind.request, node.index, client.index, node.life, asked)
  }
  setTimeoutFor(world, client, asked, asked.patienceUs)
}

function delayed(world: World, client: ClientCell): number {
  return arrivalTime(world, 0xa000 + client.index, world.rolls++)
}

function setTimeoutFor(world: World, client: ClientCell, asked: Asked, afterUs: number): void {
  const { attempt } = asked
  runAt(world, world.now + afterUs, () => {
    if (client.asked === asked && asked.attempt === attempt) onTimeout(world, client, asked)
  })
}

/** Adds a timeout to requests that are open when the faults stop, because a crash may have lost them. */
export function limitPatience(world: World): void {
  const { timeoutMs = 200 } = world.scenario.workload ?? {}
  for (const client of world.clients) if (client.asked) setTimeoutFor(world, client, client.asked, timeoutMs * 10_000)
}

/** Sends a node's reply to the client. */
export function answer(world: World, { id: node }: NodeCell, operation: string, outcome: Outcome<unknown>): void {
  world.log?.({ node, kind: 'answer', operation })
  const client = world.clients.find(each => each.asked?.operation === operation)
  if (client === undefined) return
  runAt(world, delayed(world, client), () => {
    const { asked } = client
    // The client may have abandoned the request in the meantime.
    if (asked?.operation !== operation) return
    world.log?.({
      node,
      kind: 'reply',
      client: client.process,
      operation,
      text: outcome.kind === 'ok' ? traceText(outcome.value) : `${outcome.kind}: ${outcome.reason}`,
    })
    if (outcome.kind === 'unknown' && asked.call >= world.calmUs && world.scenario.mayBeUnknown !== true)
      fail(world, 'settle', `${operation}, sent after all faults had stopped, returned unknown: ${outcome.reason}`)
    close(world, client, asked, outcome)
  })
}

/** Retries on a random node, or abandons the request. */
function onTimeout(world: World, client: ClientCell, asked: Asked): void {
  if (asked.retriesLeft > 0) {
    asked.retriesLeft--
    countFault(world, 'retry')
    const nodes = world.isCalm ? world.core : world.members
    asked.to = nodes[rollNext(world) % nodes.length] ?? asked.to
    ask(world, client, asked)
    return
  }
  if (!world.isCalm) countFault(world, 'abandon')
  if (asked.call >= world.calmUs) {
    const { operation, to } = asked
    const text = `${operation}, sent to ${to} after all faults had stopped, was not answered within ${asked.patienceUs / 1000} ms.`
    fail(world, 'settle', text)
  }
  close(world, client, asked, undefined)
}

function close(world: World, client: ClientCell, asked: Asked, outcome: Outcome<unknown> | undefined): void {
  world.history.push(operationOf(world, client, asked, outcome))
  world.openOperations--
  client.asked = undefined
  // The operation may still take effect, so the checkers need a new process name.
  if (outcome === undefined || outcome.kind === 'unknown')
    client.process = `c${client.index + 1}.${++client.generation}`
  if (client.turns.length === 0) return
  // The next call must be strictly later than this return.
  world.now++
  askNext(world, client)
}

/** Records the operations that are still open at the end as unknown. */
export function closeOpen(world: World): void {
  for (const client of world.clients) {
    if (client.asked !== undefined) world.history.push(operationOf(world, client, client.asked, undefined))
  }
}

function operationOf(
  world: World,
  client: ClientCell,
  { request, action, call }: Asked,
  outcome: Outcome<unknown> | undefined,
): Operation {
  const { workload } = world.scenario
  const { key = '', name, input } = workload?.operation(request, action) ?? { name: 'request', input: request }
  const kind = outcome?.kind ?? 'unknown'
  const operation: Mutable<Operation> = { process: client.process, key, name, outcome: kind, call }
  if (input !== undefined) operation.input = input
  if (kind === 'unknown') return operation
  operation.return = world.now
  if (outcome?.kind !== 'ok') return operation
  if (workload?.answer !== undefined) return Object.assign(operation, workload.answer(outcome.value, request))
  operation.output = outcome.value
  return operation
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] }
