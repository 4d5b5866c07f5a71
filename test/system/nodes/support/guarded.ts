// A cluster with read-only nodes. n1 to n3 are the members, n6 may only read, n7 also sends forbidden requests, and the
// rest may write.

import { type OperationId, operationId } from 'meldkit'
import { champGet } from '../../../../src/core/collections/champ'
import type { StrongAsk } from '../../../../src/guarantees/strong/wire/messages'
import type { ChangeFilter, IncomingChange } from '../../../../src/protocol/base/change-filter'
import { membersOf, votersOf } from '../../../../src/protocol/base/members'
import { withBlobs, writeText } from '../../../../src/protocol/wire/blobs'
import type { AskName } from '../../../../src/protocol/wire/node-message'
import type { NodeEffect, NodeEvent, NodeMachine, NodeMessage, NodeState } from '../../../protocol/support/full-node'

export const guardedMembers = ['n1', 'n2', 'n3']
export const isReader = (name: string): boolean => name === 'n6' || name === attacker
const attacker = 'n7'

export const guard: ChangeFilter = ({ of, from }: IncomingChange) =>
  isReader(from) && ['strong', 'quorum', 'members'].includes(of) ? 'It may only read.' : undefined

/** A value that no correct node writes. */
const forbidden = -1

type Known = Extract<StrongAsk, { kind: 'accept' }>['value']
/** The values that the attacker has received, oldest first. Writing one again would undo later changes. */
type Attacking = NodeState & { readonly told?: readonly Known[] }

/** Makes a node send every kind of forbidden request, besides those of its clients. */
export function attacking(machine: NodeMachine, id: string, kind: 'strong' | 'quorum'): NodeMachine {
  if (id !== attacker) return machine
  return {
    initial: machine.initial,
    step(state: Attacking, event) {
      const { told: values = [] } = state
      const step = machine.step(state, event)
      const message = event.kind === 'message' && event.message.to === 'strong' ? event.message : undefined
      const received =
        message?.kind === 'answer' && message.answer.kind === 'promised' && message.answer.value !== undefined
          ? [...values.slice(-3), message.answer.value]
          : values
      const effects: readonly NodeEffect[] =
        event.kind === 'start' || event.random % 6 > 0 ? [] : [attackOf(kind, event, step.state, received)]
      return { state: { ...step.state, told: received } as NodeState, effects: [...step.effects, ...effects] }
    },
  }
}

function attackOf(
  kind: 'strong' | 'quorum',
  { random }: NodeEvent,
  { members, self }: NodeState,
  values: readonly Known[],
): NodeEffect {
  // Splits one random number into several draws.
  const draw = (shift: number, count: number) => Math.floor(random / 6 / 7 ** shift) % count
  const to = guardedMembers[draw(0, 3)]!
  const name: AskName = {
    operation: operationId(self, 1 + draw(1, 1e6)) as OperationId,
    attempt: draw(1, 1e6),
    call: 1,
  }
  const { epoch } = members
  const key = kind === 'quorum' || draw(2, 2) === 0 ? 'r' : 's'
  const strong = (ask: StrongAsk, of = key): NodeMessage => {
    return { to: 'strong', kind: draw(3, 2) === 0 ? 'ask' : 'proxy ask', epoch, key: of, name, ask }
  }
  const ballot = { counter: draw(4, 3) === 0 ? 2 ** 50 : 1 + draw(4, 60), proposer: 'z' }
  const next = { ...ballot, counter: ballot.counter + 1 }
  const old = values[draw(5, Math.max(1, values.length))]
  const { version = 0, places = 0, rows = [], value: held = {} } = old ?? {}
  const row = {
    writer: self,
    number: Number(name.operation.split('/')[1]),
    result: null,
    version: version + 1,
    place: places + 1,
  }
  const made = (value: Known['value']): Known => {
    return {
      value,
      version: version + 1,
      places: places + 1,
      dropped: 0,
      rows: [...rows.filter(each => each.writer !== self), row],
    }
  }
  const evil = membersOf(epoch + 1 + draw(6, 3), [self])
  const evilJson = { members: [epoch + 1, [self], null, [...guardedMembers]] }
  const copy = withBlobs(head => {
    head.head.uint(1 + draw(4, 60))
    writeText(head, `${self}/1`)
    head.head.value(forbidden)
  })
  const attacks: readonly NodeMessage[] = [
    strong({ kind: 'prepare', ballot }),
    strong({ kind: 'accept', ballot, next, value: made({ ...held, v: forbidden }) }),
    strong({ kind: 'accept', ballot, value: old ?? made({ v: forbidden }) }),
    strong({ kind: 'accept', ballot, next, value: made(held) }),
    strong({ kind: 'accept', ballot, value: made({ v: forbidden }) }, 'nobody has it'),
    strong({ kind: 'accept', ballot, value: made(evilJson) }, '/members'),
    { to: 'members', members: evil },
    { to: 'quorum', kind: 'write', name, epoch, key: 'r', copy },
  ]
  // Nodes with quorum data have no strong registers.
  const some = kind === 'strong' ? attacks.slice(0, 7) : attacks.slice(4)
  return { kind: 'send', to, message: some[draw(5, some.length)]! }
}

/** A client of an earlier release, which skips unknown kinds of message. */
export function earlier(machine: NodeMachine, id: string): NodeMachine {
  const isNew = ({ kind }: { readonly kind?: string }) => kind === 'proxy offer' || kind === 'denied'
  return {
    initial: machine.initial,
    step(state, event) {
      const isUnknown = event.kind === 'message' && isNew(event.message as { readonly kind?: string })
      return isUnknown && !guardedMembers.includes(id) ? { state, effects: [] } : machine.step(state, event)
    },
  }
}

/** Returns a problem if a forbidden value has reached a node. */
export function forbiddenIn({ self, members, strong, quorum }: NodeState): string | undefined {
  if (votersOf(members).includes(attacker)) return `${self} takes ${attacker} for a member`
  for (const [key, { value, promised }] of strong.acceptors) {
    if (!['r', 's', '/members'].includes(key)) return `${self} keeps a register ${key}`
    if (value?.value?.v === forbidden) return `${self} has accepted what is forbidden`
    if (promised.counter > 2 ** 40) return `${self} has promised a ballot that ends all others`
  }
  const copy = champGet(quorum.replica.copies, 'r') as { readonly value: unknown } | undefined
  return copy?.value === forbidden ? `${self} has a forbidden copy` : undefined
}
