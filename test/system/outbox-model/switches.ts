// Adds switches of users to a schedule. Each store names its user, and a stranger signs in on the devices now and then.

import type { History, Instance } from './history'
import type { Dice, Schedule, Step } from './schedule'

/** May read and write everything, but edits nothing. So every change that a server checks for him is someone else's. */
export const stranger = 'max'
/** The credentials of an expired session. The servers admit it as a reader without a user. */
export const expired = 'expired'

/** Checks the `user` in the status of a tab. */
export function checkUser(history: History, { by, user }: Instance, shown: unknown): void {
  const { id = user } = (shown ?? {}) as { readonly id?: string }
  if (id !== user) history.find('leak', `${by} syncs as ${id}`)
}

/** @param change draws an allowed change. */
export function withSwitches(schedule: Schedule, { below, pick }: Dice, change: (by: string) => Step): Schedule {
  function drawSteps(): Step[] {
    const { name: user, tabs } = pick(schedule.users)
    const work = change(`${user} ${below(tabs) + 1}`)
    const wait: Step = { do: 'wait', ms: pick([1, 50, 600]) }
    const signIn = (as: string): Step => ({ do: 'sign in', user, as, how: pick(['reconnect', 'permit']) })
    return pick<Step[]>([
      [work, signIn(stranger), wait],
      [{ do: 'cut', user }, work, signIn(pick([stranger, expired])), { do: 'heal', user }, wait],
      [{ do: 'cut', user }, work, wait, { do: 'visit', user }, { do: 'heal', user }],
      [{ do: 'visit', user }],
      [signIn(user), wait],
      [signIn(user), wait],
      [signIn(user), wait],
    ])
  }
  return {
    ...schedule,
    hasSwitches: true,
    // Stores that name different users refuse each other.
    users: schedule.users.map(user => ({ ...user, isOnHub: false })),
    steps: schedule.steps.flatMap(step => (below(12) === 0 ? [...drawSteps(), step] : step)),
  }
}
