// A store on a real WebSocket server (the victim), and an honest client (the friend) that bad input must not affect.

import {
  addWinsSet,
  type CausalContext,
  causal,
  change,
  encode,
  eventual,
  openStruct,
  type ReplicaId,
  register,
  replica,
  strong,
  text,
  versionVector,
} from 'meldkit'
import { type LinksLimits, open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { expect } from 'vitest'
import { WebSocket } from 'ws'
import { emptyContext } from '../../../../src/clocks/causal-context'
import type { NodeMessage } from '../../../protocol/support/full-node'
import type { Attacker } from './attacker'

const schema = {
  items: eventual(addWinsSet<string>()),
  notes: causal(text()),
  // On a busy machine a few attempts may not be enough.
  count: strong(register(0), { otherwise: 'queue' }),
}
/** The eventual data of the schema as one type. */
export const Eventual = openStruct({ items: addWinsSet<string>() })
const secret = 'of the friend'
const members = ['victim', 'friend']

export type Besieged = Awaited<ReturnType<typeof besieged>>

/** Opens both and connects them. */
export async function besieged(connections: Partial<LinksLimits> = {}) {
  const errors: unknown[] = []
  const refusals: string[] = []
  /** Counts the friend's connections. More than one means that it was disconnected. */
  let friendEntries = 0
  let number = 0
  const server = webSocketServer({ port: 0, host: '127.0.0.1' })
  const victim = await open(schema, {
    ...{ replica: 'victim', members, peers: [server] },
    connections: { handshakeMs: 2000, keepAliveMs: 2000, ...connections },
    // Clients choose their names, so `authorize` has to check them.
    authorize(_, { name, credentials }) {
      if (name !== 'friend') return true
      if (credentials !== secret) return 'no friend of mine'
      friendEntries++
      return true
    },
    // Each client may send only its own changes. Verifying relayed changes would need signatures.
    canApply: ({ from, writers }) => writers.every(writer => writer === from),
    onError: error => errors.push(error),
    onRefused: (peer, reason) => refusals.push(`${peer}: ${reason}`),
  })
  const port = server.address()?.port as number
  const friend = await open(schema, {
    ...{ replica: 'friend', members, credentials: secret },
    peers: [webSocket(`ws://127.0.0.1:${port}`, { WebSocket: WebSocket as never })],
    onError: error => errors.push(error),
  })
  await friend.synced({ deadline: 30_000 })

  /** Checks that the friend's write reaches the victim over its original connection. */
  async function nobodyIsDisturbed(): Promise<void> {
    const deadline = 30_000
    const item = `item ${++number}`
    const receipt = friend.items.change(edit => edit.add(item))
    friend.notes.change(edit => edit.insert(0, 'x'))
    expect((await receipt.reached('all', { deadline })).kind).toBe('ok')
    expect(victim.items.value.has(item)).toBe(true)
    const counted = await friend.count.update(value => value + 1, { deadline })
    expect(counted).toMatchObject({ kind: 'ok', value: number })
    expect(friendEntries).toBe(1)
    expect(errors).toEqual([])
  }

  return {
    ...{ victim, friend, port, refusals, nobodyIsDisturbed },
    async end() {
      await friend.close()
      await victim.close()
    },
  }
}

const nothing: { readonly seen: CausalContext; readonly saved: ReturnType<typeof versionVector> } = {
  seen: emptyContext(),
  saved: versionVector({}),
}
/** The session that the attacker claims. */
export const session = 7

/** The message with which the attacker starts a sync session. */
export const greeting = (to: 'eventual' | 'causal' = 'eventual', seen = nothing.seen): NodeMessage => ({
  to,
  sync: { kind: 'hello', session, heard: undefined, saved: nothing.saved, seen, epoch: 1 },
})

/** Completes the handshake, starts a sync session, and returns the victim's session id. */
export async function inSession(attacker: Attacker, of: 'eventual' | 'causal' = 'eventual'): Promise<number> {
  await attacker.enter()
  attacker.send(greeting(of))
  for (;;) {
    for (const message of attacker.received)
      if (message.to === of && message.sync.kind === 'hello') return message.sync.session
    await new Promise(resolve => setTimeout(resolve, 2))
  }
}

/** An interval of the attacker's outbox. */
export const changes = (to: number, from: number, upTo: number, bytes: Uint8Array): NodeMessage => ({
  to: 'eventual',
  sync: { kind: 'changes', session, to, from, upTo, bytes },
})

/** Encodes a writer's first changes of `items`. */
export function written(writer: ReplicaId, ...items: readonly string[]): Uint8Array {
  let made = replica(Eventual, writer)
  for (const item of items) made = change(Eventual, made, edit => edit.items.add(item))[0]
  return encode(Eventual, made)
}
