// The participants of a call, with their mute and raised-hand status.

import { presence, weak } from 'meldkit'
import type { Store } from 'meldkit/store'
import { becomes } from './crowd'

export const schema = {
  // Each entry is resent periodically, so late joiners see it too.
  people: weak(presence<{ isMuted: boolean; hasHandUp: boolean }>(), { expire: '3s' }),
}
export type Call = Store<typeof schema>

export const raiseHand = (call: Call) => call.people.change(me => me.set({ isMuted: true, hasHandUp: true }))

/** Everyone joins, one raises a hand and one leaves. Returns the events that a participant missed. */
export async function crowd(calls: readonly Call[]): Promise<readonly string[]> {
  const problems: string[] = []
  const [first, ...others] = calls as [Call, ...Call[]]
  const last = others.at(-1) as Call
  const staying = calls.filter(call => call !== last)
  const expect = async (what: string, isSo: (people: Call['people']['value']) => boolean, who = calls) => {
    if (!(await becomes(() => who.every(({ people }) => isSo(people.value))))) problems.push(`not all saw ${what}`)
  }
  for (const call of calls) call.people.change(me => me.set({ isMuted: false, hasHandUp: false }))
  await expect('everyone join', people => people.size === calls.length)
  raiseHand(first)
  await expect('a raised hand', people => [...people.values()].filter(({ hasHandUp }) => hasHandUp).length === 1)
  await last.close()
  await expect('one leave', people => people.size === staying.length, staying)
  return problems
}
