// Turns each step of a world into lines: what the node has decided, saved, shown and sent.

import { type CausalContext, subtractContexts } from '../../../src/clocks/causal-context'
import { commonDots, hasDots } from '../../../src/protocol/base/ledger'
import { confirmedOf, publishedLedger, savedOf, shownOf } from '../../../src/protocol/kernel/outbox-context'
import type { NodeEffect, NodeState } from '../../protocol/support/full-node'
import { createNotation, describeData, withDetails, withoutMarkers } from './notation'
import { createWorld, kindOf, of } from './world'

export function createRecorder() {
  const lines: string[] = []
  const notation = createNotation()
  const { describeDots, describeMessage } = notation
  const states = new Map<string, NodeState>()

  const world = createWorld((name, event, effects) => {
    const { state } = world.hosts.get(name)!
    const before = states.get(name) ?? state
    states.set(name, state)
    notation.meet(shownOf(state, of).seen)
    const facts = kindOf(name) === 'server' ? serverFacts(before, state, event.kind) : followerFacts(before, state)
    for (const fact of [...effects.flatMap(describeReport), ...facts]) lines.push(`${name} ${fact}`)
    lines.push(...describeSends(state, effects))
  })

  const describeOutbox = (state: NodeState): string => describeDots(state.outbox[of].follower!.outbox.dots)

  /** Returns a line if a step has added some dots to a set. */
  function gain(verb: string, before: CausalContext, after: CausalContext): string[] {
    const news = subtractContexts(after, before)
    return hasDots(news) ? [`${verb} ${describeDots(news)}`] : []
  }

  function serverFacts(before: NodeState, state: NodeState, event: string): string[] {
    if (event === 'start') return before === state ? [] : [`has ${describeDots(confirmedOf(state, of).seen)}`]
    const gained = (verb: string, dotsIn: (node: NodeState) => CausalContext) =>
      gain(verb, dotsIn(before), dotsIn(state))
    const isWrite = event === 'persisted'
    return [
      gained('saves', node => savedOf(node, of)),
      gained('saves a hold on', node => node.outbox[of].disk.holds),
      isWrite ? gained('saves the void', node => withoutMarkers(publishedLedger(node, of).voids)) : [],
      gained('merges', node => confirmedOf(node, of).seen),
      gained('rejects', node => node.outbox[of].unsavedVoids),
    ].flat()
  }

  function followerFacts(before: NodeState, state: NodeState): string[] {
    const savedEntries = commonDots(savedOf(state, of), state.outbox[of].follower!.outbox.dots)
    const saves = kindOf(state.self) === 'edge' ? gain('saves', savedOf(before, of), savedEntries) : []
    const changed = (verb: string, describe: (node: NodeState) => string) =>
      describe(state) === describe(before) ? [] : `${verb} ${describe(state)}`
    const news = [changed('shows', describeData), changed('keeps', describeOutbox)].flat()
    return news.length > 0 ? [...saves, news.join(', and ')] : saves
  }

  /** A message to several peers takes one line. */
  function describeSends(sender: NodeState, effects: readonly NodeEffect[]): string[] {
    const sends: { text: string; to: string[] }[] = []
    for (const effect of effects) {
      const text = effect.kind === 'send' && describeMessage(effect.message, sender, effect.to)
      if (!text) continue
      const last = sends.at(-1)
      if (last?.text === text && !last.to.includes(effect.to)) last.to.push(effect.to)
      else sends.push({ text, to: [effect.to] })
    }
    return sends.map(({ text, to }) => `${sender.self} → ${to.join(', ')}: ${text}`)
  }

  return { world, lines, notation, describeOutbox }
}

export type Recorder = ReturnType<typeof createRecorder>

function describeReport(effect: NodeEffect): string | [] {
  if (effect.kind === 'rejected') return withDetails(`reports a rejection in ${effect.data}`, `"${effect.reason}"`)
  // The wording of warnings is no part of a story.
  if (effect.kind === 'warning') return 'logs a warning'
  if (effect.kind === 'error') return `fails: ${effect.text}`
  return effect.kind === 'disconnect' ? `fails, and disconnects ${effect.peer}: ${effect.reason}` : []
}
