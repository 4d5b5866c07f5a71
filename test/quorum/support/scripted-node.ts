// One real node whose peers the test plays. Each call returns the node's messages and replies as short lines.

import { type Outcome, operationId, struct } from 'meldkit'
import { expect } from 'vitest'
import { member } from '../../../src/guarantees/strong/member'
import { agreedPart } from '../../../src/guarantees/strong/part'
import { rowServer } from '../../../src/guarantees/strong/rows/row-server'
import { membersOf } from '../../../src/protocol/base/members'
import { type NodeEffect, type NodeMessage, type NodeOptions, node } from '../../protocol/support/full-node'

const observedParts = ['strong', 'quorum', 'recovery', 'live', 'strong rows']
const nothing = struct({})

export const requestName = (writer: string, call = 1, attempt = 7) => ({
  operation: operationId(writer, 1),
  attempt,
  call,
})

function labelOf(message: NodeMessage): string {
  if ('ask' in message) return `${message.kind === 'ask' ? '' : 'proxy '}${message.ask.kind}`
  if ('answer' in message) return message.answer.kind
  if ('uses' in message) return message.write ? 'write' : 'read'
  if (message.to === 'strong' && message.kind === 'rows answer') return message.verdict.is
  return 'kind' in message ? message.kind : message.to
}

export interface ScriptOptions extends Partial<NodeOptions> {
  /** The members that are connected at the start, one letter each. Default: all. */
  readonly peers?: string
  readonly disk?: ReadonlyMap<string, Uint8Array>
}

/** `members` has one letter per member. Connections are reliable by default, and writes are saved at once. */
export function scriptedNode(self: string, members: string, options: ScriptOptions = {}) {
  const { strong: keys = ['n'], fields = [], operationsMax = 1000, changeFilter, sync = { isReliable: true } } = options
  const settings = { keys, fields, operationsMax, changeFilter, isReliable: sync.isReliable === true }
  const strong = agreedPart({ ...settings, member: () => member, rowServer: () => rowServer }, {})
  const machine = node({
    ...options,
    eventual: nothing,
    causal: nothing,
    strong: keys,
    sync,
    code: all =>
      (options.code ?? (same => same))({
        ...all,
        parts: all.parts.map(part => (part.name === 'strong' ? (strong as never) : part)),
      }),
  })({ id: self })
  const disk = new Map(options.disk)
  const timers = new Map<string, { atMs: number; detail: unknown }>()
  const lastSent = new Map<string, NodeMessage>()
  const outcomes: Outcome<unknown>[] = []
  const warnings: string[] = []
  let state = machine.initial
  let nowMs = 100_000

  function perform(effect: NodeEffect): string[] {
    if (effect.kind === 'send' && observedParts.includes(effect.message.to)) {
      lastSent.set(effect.to, effect.message)
      return [`${labelOf(effect.message)} > ${effect.to}`]
    }
    if (effect.kind === 'reply' && !effect.operation.startsWith('cancel')) {
      outcomes.push(effect.outcome)
      return [effect.outcome.kind]
    }
    if (effect.kind === 'timer' && observedParts.includes(effect.timer.split(' ')[0]!))
      timers.set(effect.timer, { atMs: nowMs + effect.afterMs, detail: effect.detail })
    else if (effect.kind === 'cancel') timers.delete(effect.timer)
    else if (effect.kind === 'warning') warnings.push(effect.text)
    else if (effect.kind === 'persist' && effect.value) disk.set(effect.key, effect.value)
    else if (effect.kind === 'persist') disk.delete(effect.key)
    return []
  }

  function step(event: object) {
    const next = machine.step(state, { wallMs: nowMs, monotonicMs: nowMs, random: 1, ...event } as never)
    state = next.state
    const lines: string[] = next.effects.flatMap(perform)
    const token = next.effects.findLast(effect => effect.kind === 'persist')?.token
    if (token !== undefined) lines.push(...step({ kind: 'persisted', token }).lines)
    return { lines, effects: next.effects }
  }

  const deliver = (event: object) => step(event).lines
  const receive = (from: string, message: object) => deliver({ kind: 'message', from, message })
  const connect = (peer: string, more: object = {}) => deliver({ kind: 'connected', peer, hasOutbox: true, ...more })

  deliver({ kind: 'start', members: [...members], epoch: 1, records: new Map(disk), damaged: [] })
  // Members skip the outbox handshake, so that they count as reachable at once.
  const hasOutbox = members.includes(self) ? undefined : true
  for (const peer of options.peers ?? members) if (peer !== self) connect(peer, { hasOutbox })

  return {
    disk,
    timers,
    warnings,
    deliver,
    receive,
    connect,
    state: () => state,
    nowMs: () => nowMs,
    outcome: () => outcomes.at(-1),
    lastTo: <Message = NodeMessage>(peer: string) => lastSent.get(peer) as Message,
    disconnect: (peer: string) => deliver({ kind: 'disconnected', peer }),
    request: (request: object, number = 1, isRetry = false) =>
      deliver({ kind: 'request', operation: operationId(self, number), request, isRetry }),
    /** Cancels an operation, and returns the kind of its outcome. */
    cancel(number = 1) {
      const request = { kind: 'end', of: operationId(self, number) }
      const { effects } = step({ kind: 'request', operation: operationId('cancel', number), request })
      return effects.find(effect => effect.kind === 'reply')?.outcome.kind
    },
    /** Answers the last request to a peer. */
    respond(from: string, answer: object, request = lastSent.get(from)) {
      const { to, name } = request as { to: string; name: unknown }
      return receive(from, { to, name, ...answer })
    },
    /** Announces a later member list. */
    replaceMembers: (next: string, removed = '') =>
      receive('b', { to: 'members', members: membersOf(3, [...next], undefined, [...removed]) }),
    /** Advances the clock. Each line starts with the milliseconds since this call. */
    wait(ms: number): string[] {
      const [startMs, lines] = [nowMs, [] as string[]]
      for (let fired = 0; fired < 10_000; fired++) {
        const [due] = [...timers].sort(([, a], [, b]) => a.atMs - b.atMs)
        if (due === undefined || due[1].atMs > startMs + ms) {
          nowMs = startMs + ms
          return lines
        }
        const [timer, { atMs, detail }] = due
        timers.delete(timer)
        nowMs = atMs
        lines.push(...deliver({ kind: 'timer', timer, detail }).map(line => `${atMs - startMs} ${line}`))
      }
      throw new Error('The timers keep firing.')
    },
  }
}

export type ScriptedNode = ReturnType<typeof scriptedNode>

/** Matches an outcome by its kind and a part of its reason. */
export const endedWith = (kind: string, cause: string) => ({ kind, reason: expect.stringContaining(cause) })
