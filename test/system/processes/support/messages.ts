// One valid message of each kind.

import { change, operationId, replica, replicaId, versionVector } from 'meldkit'
import { emptyContext } from '../../../../src/clocks/causal-context'
import { encodeHead, fragmentsOf, nextFragment } from '../../../../src/protocol/sync/fragments/fragment'
import type { NodeMessage } from '../../../protocol/support/full-node'
import { nameOfAttacker } from './attacker'
import { changes, Eventual, greeting, session, written } from './besieged'

const ballot = { counter: 3, proposer: 'mallory 1 1' }
const name = { operation: operationId('mallory:1', 1), attempt: 5, call: 1 }
const row = { writer: 'mallory:1', number: 1, result: null, version: 1, place: 1 }
const value = { value: { count: 1 }, version: 1, places: 1, dropped: 0, rows: [row] }

/** Returns the messages by kind. `to` is the receiver's session id. */
export function messagesOfAllKinds(to: number): Readonly<Record<string, NodeMessage>> {
  const ack = { kind: 'ack', session: to, by: session, upTo: 1, saved: versionVector({}), epoch: 1 } as const
  return {
    'hello of eventual data': greeting('eventual'),
    'hello of causal data': greeting('causal', emptyContext()),
    changes: changes(to, 0, 1, written(replicaId(nameOfAttacker, 4), 'a', 'b', 'c')),
    'changes that are early': changes(to, 5, 9, written(replicaId(nameOfAttacker, 6), 'a')),
    acknowledgement: { to: 'eventual', sync: ack },
    'acknowledgement of what was never sent': { to: 'causal', sync: { ...ack, upTo: 2 ** 50 } },
    'first fragment': fragmentOf(to, 0, true),
    'a fragment without a head': fragmentOf(to, 3, false),
    'fragments had': { to: 'eventual', sync: { kind: 'had', session: to, by: session, upTo: 1, count: 1 } },
    question: { to: 'causal', sync: { kind: 'ask', session, to, begun: 1, round: 0, bytes: new Uint8Array(12) } },
    'answer to a question': {
      to: 'eventual',
      sync: { kind: 'answer', session, to, begun: 1, round: 0, head: undefined, bytes: new Uint8Array(12) },
    },
    prepare: { to: 'strong', kind: 'ask', epoch: 1, key: 'other', name, ask: { kind: 'prepare', ballot } },
    accept: { to: 'strong', kind: 'ask', epoch: 1, key: 'other', name, ask: { kind: 'accept', ballot, value } },
    promise: { to: 'strong', kind: 'answer', name, answer: { kind: 'promised', accepted: ballot, value } },
    refusal: { to: 'strong', kind: 'refusal', name },
    members: { to: 'members', members: { epoch: 1, members: ['victim', 'friend'], next: undefined, removed: [] } },
    epoch: { to: 'members', epoch: 5 },
    'weak data': {
      to: 'weak',
      session,
      by: to,
      number: 1,
      spare: ['victim'],
      need: [],
      news: [{ datum: 'where', slots: [{ writer: 'friend', stamp: 1, beat: 0, ageMs: 0, content: 'forged' }] }],
    },
  }
}

/** A fragment of what the attacker has. */
function fragmentOf(to: number, number: number, hasHead: boolean): NodeMessage {
  const [, version] = change(Eventual, replica(Eventual, replicaId(nameOfAttacker, 8)), edit => edit.items.add('f'))
  const first = fragmentsOf(Eventual, version)
  const [bytes] = nextFragment(first)
  const head = hasHead ? encodeHead(Eventual, version) : undefined
  return { to: 'eventual', sync: { kind: 'fragment', session, to, upTo: 1, number, isLast: true, head, bytes } }
}
