/** Simulated clients. Each sends one request at a time, retries or abandons it, and records the outcome. */

import { type Outcome, operationId } from '../../core/base/outcome'
import type { Operation } from '../check/history'
import { arrivalTime } from './network'
import { enqueue, entryKind } from './queue'
import type { Action } from './schedule'
import { traceText } from './trace-text'
import {
  countFault,
  fail,
  type PendingRequest,
  rollNext,
  runAt,
  type SimClient,
  type SimNode,
  type World,
} from './world'

type RequestAction = Extract<Action, { readonly kind: 'request' }>

export function addClients(world: World): void {
  for (const action of world.schedule.actions) {
    if (action.kind !== 'request') continue
    world.openOperations++
    if (action.isLoad) continue
    while (world.clients.length <= action.client) addClient(world, `c${world.clients.length + 1}`, false)
  }
}

function addClient({ clients }: World, name: string, isLoad: boolean): SimClient {
  const index = clients.length
  const client = { index, name, isLoad, process: name, generation: 1, operations: 0, pending: undefined, queued: [] }
  clients.push(client)
  return client
}

/** Returns an idle client for a call of the load. Adds one if all are busy. */
function takeLoadClient(world: World): SimClient {
  const { clients } = world
  const idle = clients.find(({ isLoad, pending }) => isLoad && pending === undefined)
  return idle ?? addClient(world, `load${clients.filter(({ isLoad }) => isLoad).length + 1}`, true)
}

/** Sends a request, or queues it if the client is busy. */
export function submit(world: World, action: number): void {
  const request = world.schedule.actions[action] as RequestAction
  const client = request.isLoad ? takeLoadClient(world) : (world.clients[request.client] as SimClient)
  client.queued.push(action)
  if (client.pending === undefined) sendNext(world, client)
}

function sendNext(world: World, client: SimClient): void {
  const action = client.queued.shift()
  if (action === undefined) return
  const { request, to, retries, patienceUs } = world.schedule.actions[action] as RequestAction
  const operation = operationId(client.process, ++client.operations)
  // After the faults stop, only the nodes in `core`, the quorum that is healed first, must answer.
  const first = world.isCalm && !world.core.includes(to) ? (world.core[rollNext(world) % world.core.length] ?? to) : to
  const pending = {
    operation,
    action,
    request,
    to: first,
    call: world.now,
    retriesLeft: retries,
    attempt: 0,
    patienceUs,
  }
  client.pending = pending
  sendAttempt(world, client, pending)
}

function sendAttempt(world: World, client: SimClient, pending: PendingRequest): void {
  pending.attempt++
  const node = world.byName.get(pending.to)
  const { operation } = pending
  world.log?.({ client: client.process, to: pending.to, kind: 'request', operation, text: traceText(pending.request) })
  if (node !== undefined) {
    enqueue(world.queue, delayed(world, client), entryKind.request, node.index, client.index, node.instance, pending)
  }
  setTimeoutFor(world, client, pending, pending.patienceUs)
}

function delayed(world: World, client: SimClient): number {
  return arrivalTime(world, 0xa000 + client.index, world.rolls++)
}

function setTimeoutFor(world: World, client: SimClient, pending: PendingRequest, afterUs: number): void {
  const { attempt } = pending
  runAt(world, world.now + afterUs, () => {
    if (client.pending === pending && pending.attempt === attempt) onTimeout(world, client, pending)
  })
}

/** Adds a timeout to requests that are open when the faults stop, because a crash may have lost them. */
export function limitTimeouts(world: World): void {
  const { timeoutMs = 200 } = world.scenario.workload ?? {}
  for (const client of world.clients)
    if (client.pending) setTimeoutFor(world, client, client.pending, timeoutMs * 10_000)
}

/** Sends a node's reply to the client. */
export function answer(world: World, { id: node }: SimNode, operation: string, outcome: Outcome<unknown>): void {
  world.log?.({ node, kind: 'answer', operation })
  const client = world.clients.find(each => each.pending?.operation === operation)
  if (client === undefined) return
  runAt(world, delayed(world, client), () => {
    const { pending } = client
    // The client may have abandoned the request in the meantime.
    if (pending?.operation !== operation) return
    world.log?.({
      node,
      kind: 'reply',
      client: client.process,
      operation,
      text: outcome.kind === 'ok' ? traceText(outcome.value) : `${outcome.kind}: ${outcome.reason}`,
    })
    if (outcome.kind === 'unknown' && pending.call >= world.calmUs && world.scenario.mayBeUnknown !== true)
      fail(world, 'settle', `${operation}, sent after all faults had stopped, returned unknown: ${outcome.reason}`)
    close(world, client, pending, outcome)
  })
}

/** Retries on a random node, or abandons the request. */
function onTimeout(world: World, client: SimClient, pending: PendingRequest): void {
  if (pending.retriesLeft > 0) {
    pending.retriesLeft--
    countFault(world, 'retry')
    const nodes = world.isCalm ? world.core : world.members
    pending.to = nodes[rollNext(world) % nodes.length] ?? pending.to
    sendAttempt(world, client, pending)
    return
  }
  if (!world.isCalm) countFault(world, 'abandon')
  if (pending.call >= world.calmUs) {
    const { operation, to } = pending
    const text =
      `${operation}, sent to ${to} after all faults had stopped, ` +
      `was not answered within ${pending.patienceUs / 1000} ms.`
    fail(world, 'settle', text)
  }
  close(world, client, pending, undefined)
}

function close(world: World, client: SimClient, pending: PendingRequest, outcome: Outcome<unknown> | undefined): void {
  world.history.push(operationOf(world, client, pending, outcome))
  world.openOperations--
  client.pending = undefined
  // The operation may still take effect, so the checkers need a new process name.
  if (outcome === undefined || outcome.kind === 'unknown') client.process = `${client.name}.${++client.generation}`
  if (client.queued.length === 0) return
  // The next call must be strictly later than this return.
  world.now++
  sendNext(world, client)
}

/** Records all open operations as unknown when the run is over. */
export function closeOpen(world: World): void {
  for (const client of world.clients) {
    if (client.pending !== undefined) world.history.push(operationOf(world, client, client.pending, undefined))
  }
}

function operationOf(
  world: World,
  client: SimClient,
  { request, action, call }: PendingRequest,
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
