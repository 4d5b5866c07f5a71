// Plans the faults of a round from a seed.

import type { Dice } from '../../../lab/check/support/dice'

export type Fault =
  | { readonly atMs: number; readonly do: 'kill'; readonly name: string; readonly forMs: number }
  | { readonly atMs: number; readonly do: 'hold'; readonly from: string; readonly to: string }
  | { readonly atMs: number; readonly do: 'drop'; readonly one: string; readonly other: string }
  | { readonly atMs: number; readonly do: 'heal' }

export const roundMs = 1500

/**
 * Kills one, two or all processes, and cuts links in one or both directions. Sometimes a process is cut off before it
 * is killed, so that only its disk has its acknowledged changes.
 */
export function faultsOf(dice: Dice, names: readonly string[], isPowerCut = false): readonly Fault[] {
  const pick = (from: readonly string[]): string => from[dice(from.length)] as string
  const faults: Fault[] = []
  const moment = (): number => 150 + dice(roundMs - 500)
  const cuts = 1 + dice(3)
  for (let i = 0; i < cuts; i++) {
    const one = pick(names)
    const other = pick(names.filter(name => name !== one))
    const atMs = moment()
    const kind = dice(3)
    if (kind === 0) faults.push({ atMs, do: 'drop', one, other })
    if (kind > 0) faults.push({ atMs, do: 'hold', from: one, to: other })
    if (kind === 2) faults.push({ atMs, do: 'hold', from: other, to: one })
  }
  faults.push({ atMs: moment(), do: 'heal' })
  const kill = (name: string, atMs: number): void => {
    faults.push({ atMs, do: 'kill', name, forMs: 50 + dice(300) })
  }
  const [how, atMs] = [isPowerCut ? 0 : dice(4), moment()]
  const victim = pick(names)
  if (how === 0) for (const name of names) kill(name, atMs)
  else kill(victim, atMs)
  if (how === 1) kill(pick(names.filter(name => name !== victim)), moment())
  if (how === 2)
    for (const other of names) if (other !== victim) faults.push({ atMs: atMs - 100, do: 'drop', one: victim, other })
  return faults.sort((a, b) => a.atMs - b.atMs)
}

export const faultText = ({ atMs, ...fault }: Fault): string => `${atMs} ms: ${Object.values(fault).join(' ')}`
