// Adds tabs that are suspended, throttled and woken to a schedule.

import type { Dice, Schedule, Step } from './schedule'

export type SleepStep =
  /** `in a write` also blocks the database that the tab holds. Any step of the user in this tab wakes it. */
  | { readonly do: 'suspend'; readonly by: string; readonly how: 'without an event' | 'with an event' | 'in a write' }
  | {
      readonly do: 'suspend holder'
      readonly user: string
      readonly how: 'without an event' | 'with an event' | 'in a write'
    }
  /** The tab runs again, but stays hidden. */
  | { readonly do: 'wake'; readonly by: string }
  /** The timers of the tab fire only at multiples of `ms`, until the user returns to it. */
  | { readonly do: 'hide'; readonly by: string; readonly ms: number }
  /** The user returns to a tab, and stays until it must have saved its changes and show the saved ones. */
  | { readonly do: 'stay'; readonly by: string }

/** @param change draws an allowed change. */
export function withSleep(schedule: Schedule, { below, pick, has }: Dice, change: (by: string) => Step): Schedule {
  // On a hub, a new tab trusts other users until it has met its server. So those users have only one.
  const users = schedule.users.map(user => ({ ...user, isOnHub: false, tabs: Math.max(2, user.tabs) }))
  const wait = (...times: number[]): Step => ({ do: 'wait', ms: pick(times) })
  const maybe = (...steps: Step[]): Step[] => (below(2) === 0 ? steps : [])
  const how = () => pick(['without an event', 'without an event', 'with an event', 'in a write'] as const)

  function drawSteps(): Step[] {
    const { name: user, tabs } = pick(users)
    const all = Array.from({ length: tabs }, (_, tab) => `${user} ${tab + 1}`)
    const first = pick(all)
    const second = pick(all.filter(by => by !== first))
    const call = (by: string): Step[] =>
      schedule.isApp && has('calls') ? maybe({ do: 'call', by, isQueued: true, plan: 'nothing', afterMs: 0 }) : []
    const work = (by: string): Step[] => [change(by), ...call(by), ...maybe(change(by))]
    const end = (by: string, how = pick(['close', 'leave', 'crash'] as const)): Step => ({
      do: has('client crashes') ? how : 'close',
      by,
    })
    const offline = (...steps: Step[]): Step[] =>
      has('cuts') && below(4) > 0 ? [{ do: 'cut', user }, ...steps, { do: 'heal', user }] : steps
    const asleep = (): Step[] => [...work(first), ...maybe(wait(5, 100)), { do: 'suspend holder', user, how: how() }]
    const back = (): Step =>
      pick<Step>([{ do: 'wake', by: first }, { do: 'stay', by: first }, end(first), { do: 'start', by: second }])
    return pick<() => Step[]>([
      () => [{ do: 'suspend', by: first, how: how() }],
      () => [{ do: 'wake', by: first }],
      () => [{ do: 'hide', by: first, ms: pick([1000, 60_000]) }, ...work(second), wait(100, 3000)],
      () => [{ do: 'suspend holder', user, how: how() }, ...work(second), wait(100, 3000, 50_000)],
      () => offline(...asleep(), ...work(second), { do: 'stay', by: second }, back()),
      () =>
        offline(
          ...maybe(end(second)),
          ...asleep(),
          ...[...work(second), wait(1000, 3000), end(second)],
          ...maybe(...work(second), { do: 'stay', by: second }, ...maybe(end(second))),
          back(),
        ),
      // The next holder is killed while it merges the spare.
      () =>
        offline(
          ...all.map(by => end(by)),
          ...[...asleep(), ...work(second), wait(3000), end(second), end(first, 'crash')],
          { do: 'disk delay', user, ms: pick([30, 600]) },
          ...[{ do: 'start', by: first } as const, wait(1, 20, 20), end(first, 'crash')],
        ),
    ])()
  }

  const steps = schedule.steps
    .slice(0, Math.ceil((2 * schedule.steps.length) / 3))
    .flatMap(step => [...(below(12) === 0 ? drawSteps() : []), step])
  return { ...schedule, hasSleep: true, users, steps: [...steps, ...drawSteps()] }
}
