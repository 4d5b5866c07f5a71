// Injected bugs in the datagrams and read rules of weak data. Each wraps a correct node.

import { champGet, emptyChamp } from 'meldkit'
import type { WeakMessage, WireSlot } from '../../../../src/guarantees/weak/codec'
import { slotOf } from '../../../../src/guarantees/weak/state'
import type { NodeEffect, NodeEvent, NodeState } from '../../../protocol/support/full-node'
import type { DatagramOptions } from '../support/datagram-cluster'
import { alter } from './alter'
import { alterMessages, keeps, withData } from './weak'

const changed = alter<NodeState, NodeEvent, NodeEffect>

const withSlots = (message: WeakMessage, change: (slot: WireSlot) => WireSlot | []): WeakMessage => ({
  ...message,
  news: message.news.map(news => ({ ...news, slots: news.slots.flatMap(change) })),
})

/** Sends the messages with such a slot as datagrams. */
const sendsLoosely = (isChosen: (slot: WireSlot) => boolean) =>
  changed({
    step: step => ({
      ...step,
      effects: step.effects.map(effect =>
        effect.kind === 'send' && effect.message.to === 'weak' && effect.message.news[0]?.slots.every(isChosen)
          ? { ...effect, message: { ...effect.message, isDatagram: true } }
          : effect,
      ),
    }),
  })

const mutants: readonly (DatagramOptions & { readonly name: string })[] = [
  {
    name: 'the datagram that arrives last wins',
    machine: alterMessages((message, _, state) => {
      if (!message.isDatagram) return message
      const known = ({ writer }: WireSlot) => slotOf(state, 0, writer)
      const number = Math.max(message.number, ...message.news[0]!.slots.map(slot => known(slot)?.origin?.number ?? 0))
      return withSlots({ ...message, number }, slot => {
        const { stamp = 0, beat = 0 } = known(slot) ?? {}
        return stamp > slot.stamp ? { ...slot, stamp, beat: beat + 1 } : slot
      })
    }),
  },
  {
    name: 'a late datagram revives a writer whose tombstone was dropped',
    machine: alterMessages((message, from, state) => {
      const { heard = 0 } = champGet(state.weak.peers, from) ?? {}
      const isForgotten = message.news[0]?.slots.some(({ writer }) => slotOf(state, 0, writer) === undefined)
      const isLate = message.isDatagram && message.number < heard
      return isLate && isForgotten ? { ...message, isDatagram: false, number: heard + 1 } : message
    }),
  },
  {
    name: 'the last value is not repeated in order',
    isLasting: true,
    machine: keeps(weak => withData(weak, field => ({ ...field, restMs: Infinity }))),
  },
  { name: 'a writer leaves by datagram', isLasting: true, machine: sendsLoosely(slot => slot.content === undefined) },
  { name: 'a large value is sent as a datagram', machine: sendsLoosely(slot => JSON.stringify(slot).length > 2000) },
  {
    name: 'a read rule is not applied',
    hasRule: true,
    machine: changed({ event: event => (event.kind === 'connected' ? { ...event, weakRules: undefined } : event) }),
  },
  {
    name: 'a server forgets which entries a reader shows',
    hasRule: true,
    isLasting: true,
    machine: keeps(weak => ({ ...weak, views: emptyChamp() })),
  },
  {
    name: 'a reader keeps the entries of its earlier connection',
    hasRule: true,
    isLasting: true,
    machine: alterMessages(message => ({ ...message, resets: [] })),
  },
  {
    name: 'a hidden entry stays hidden until its writer moves',
    hasRule: true,
    isLasting: true,
    machine: alterMessages((message, _, state) =>
      withSlots(message, slot => (slot.content && slotOf(state, 0, slot.writer)?.stamp === slot.stamp ? [] : slot)),
    ),
  },
]

export const datagramMutants = mutants.map(mutant => ({ ...mutant, within: 300 }))
