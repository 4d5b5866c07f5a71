// Every transition of a link from every state. A dash marks one that is not allowed.

import { expect, test } from 'vitest'
import { emptyContext } from '../../../../src/clocks/causal-context'
import { acknowledged, launched, rebased } from '../../../../src/protocol/outbox/common/link-flights'
import {
  awaitingHolds,
  blocked,
  caughtUp,
  fellBehind,
  ignored,
  isResendDue,
  opened,
  parked,
  released,
  takesSubmit,
} from '../../../../src/protocol/outbox/common/link-receiving'
import { restarted, skippedTo, submitted } from '../../../../src/protocol/outbox/common/link-sending'
import { asked, type Flight, type Link, newLink, type Parked } from '../../../../src/protocol/state/link'

type Transition = (link: Link) => Link

const none = emptyContext()
const behind: Transition = link => fellBehind(link, { needs: none })
const hold: Transition = link => awaitingHolds(link, 1)
const park: Transition = link => parked(link, {} as Parked, false)
const submit: Transition = link => submitted(link, link.sending.next + 1, 9, none, 0)
const launch: Transition = link => launched(link, {} as Flight)
const rebase: Transition = link => rebased(link, 9)

const receivers = [opened, blocked, asked, behind, hold, park].map(transition => transition(newLink))
const senders = [newLink, submit(newLink), launch(submit(newLink)), rebase(launch(submit(newLink)))]

function stateAfter(link: Link, transition: Transition, side: 'sending' | 'receiving'): string {
  try {
    return transition(link)[side].state
  } catch (error) {
    expect(String(error)).toContain(`a link that is ${link[side].state}`)
    return '-'
  }
}

test.each<[string, Transition]>([
  ['open open open open - -', opened],
  ['blocked blocked blocked blocked - -', blocked],
  ['asked asked asked behind holding parked', asked],
  ['behind behind behind behind - -', behind],
  ['- - - asked - -', caughtUp],
  ['holding holding holding holding holding -', hold],
  ['parked parked parked parked - -', park],
  ['- - - - holding parked', ignored],
  ['- - - - open blocked', released],
])('the receiving states become: %s', (states, transition) => {
  expect(receivers.map(link => stateAfter(link, transition, 'receiving')).join(' ')).toBe(states)
})

test.each<[string, Transition]>([
  ['starting starting starting starting', restarted],
  ['streaming streaming streaming -', submit],
  ['- streaming streaming -', launch],
  ['- - streaming starting', acknowledged],
  ['starting streaming draining draining', rebase],
  ['starting - - draining', link => skippedTo(link, 0)],
])('the sending states become: %s', (states, transition) => {
  expect(senders.map(link => stateAfter(link, transition, 'sending')).join(' ')).toBe(states)
})

test('only an open side takes every submit, and a busy one takes none', () => {
  const counts = receivers.map(link => [false, true].filter(isRestart => takesSubmit(link, isRestart)).length)
  expect(counts).toEqual([2, 1, 1, 1, 0, 0])
})

test('an ignored submit is remembered in the next round of holds', () => {
  expect([hold(newLink), hold(ignored(hold(newLink)))].map(isResendDue)).toEqual([false, true])
})
