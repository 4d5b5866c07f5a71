// Simulated users. A dispatcher moves between replicas with a session token, and shift leaders take turns writing and
// reading a briefing.

import type { SessionToken } from 'meldkit'
import { type History, historyRecorder } from 'meldkit/check'
import type { World } from './messages'
import { type Region, regions } from './regions'

/** The results of a run. */
export interface StaffRun {
  /** The number of the dispatcher's visits that succeeded, and that failed because the replica was behind his token. */
  readonly shifts: number
  readonly refused: number
  /** Watched flights that were missing on a later successful visit. */
  readonly vanished: readonly string[]
  readonly briefings: History
}

/** The dispatcher and the shift leaders. */
export interface Staff {
  /** Begins what is due in this round, at the replicas that run. */
  readonly round: (number: number, isUp: (region: Region) => boolean) => void
  readonly close: () => Promise<StaffRun>
}

/** The number of rounds between actions. */
const roundsEach = 12

export function staffOf({ ask }: Pick<World, 'ask'>): Staff {
  const recorder = historyRecorder()
  const open = new Set<Promise<void>>()
  /** The dispatcher's session state. */
  let token: SessionToken | undefined
  let watched: readonly string[] = []
  let [shifts, refused] = [0, 0]
  const vanished: string[] = []

  async function shift(region: Region, flight: string): Promise<void> {
    const answer = await ask(region, 'shift', { flight, ...(token && { token }) })
    if (answer === undefined || answer.kind === 'failed') {
      refused++
      return
    }
    shifts++
    for (const each of watched) if (!answer.seen.includes(each)) vanished.push(`${each} in ${region}`)
    watched = [...answer.seen, flight]
    token = answer.token
  }
  async function brief(region: Region, text: string | undefined): Promise<void> {
    const call = recorder.invoke(region, text === undefined ? { name: 'read' } : { name: 'write', input: text })
    const answer = await ask(region, 'briefing', text ?? null)
    if (answer?.kind === 'ok') recorder.ok(call, text === undefined ? { output: answer.value } : {})
    else if (answer?.kind === 'failed') recorder.failed(call)
    else recorder.unknown(call)
  }
  /** Their requests run in the background, at most one for each user. */
  const busy = new Set<Region | 'dispatcher'>()
  function begin(who: Region | 'dispatcher', act: () => Promise<void>): void {
    if (busy.has(who)) return
    busy.add(who)
    const acting = act().finally(() => {
      busy.delete(who)
      open.delete(acting)
    })
    open.add(acting)
  }

  return {
    round(number, isUp) {
      if (number % roundsEach !== 0) return
      const turn = number / roundsEach
      const up = regions.filter(isUp)
      up.forEach((region, i) => {
        begin(region, () => brief(region, i === turn % up.length ? `briefing ${turn}` : undefined))
      })
      const region = up[turn % up.length]
      if (region !== undefined) begin('dispatcher', () => shift(region, `flight ${turn}`))
    },
    async close() {
      await Promise.all(open)
      return { shifts, refused, vanished, briefings: recorder.history() }
    },
  }
}
