// Turns a schedule into that of a whole application: it adds room clients, calls of actions and failing disks.

import { kinds } from './kinds'
import type { Dice, Schedule, Step } from './schedule'

/** The next step of an action after it has written its run. `refused` is a follow-up that throws in the other room. */
export const plans = ['nothing', 'throw', 'here', 'there', 'refused'] as const
export type Plan = (typeof plans)[number]

export interface CallStep {
  readonly do: 'call'
  readonly by: string
  readonly isQueued: boolean
  readonly plan: Plan
  /** The delay of its follow-up. */
  readonly afterMs: number
}

export type AppStep =
  | CallStep
  /** A tab of a room client stops using the room, or starts without it. A plain store ignores both. */
  | { readonly do: 'leave room' | 'start client'; readonly by: string }
  /** If it succeeds, the user signs in again with the next tab. */
  | { readonly do: 'sign out'; readonly by: string }
  | { readonly do: 'tab latency'; readonly by: string; readonly ms: number }
  /** `user` may be `server`. */
  | { readonly do: 'fill disk' | 'free disk'; readonly user: string }
  | { readonly do: 'evict'; readonly user: string }
  /** These use the running server, and leave its other rooms as they are. A copy is a restore under another name. */
  | { readonly do: 'back up room' | 'restore room' | 'copy backup' | 'accept loss' }
  /** The next steps run during the purge. */
  | { readonly do: 'purge room' }

/** Long enough for a room client to close a room that nobody uses. */
const idleMs = 32_000

/** @param change draws an allowed change. */
export function withApp(schedule: Schedule, { below, pick, has }: Dice, change: (by: string) => Step): Schedule {
  const users = schedule.users.map(user => ({ ...user, isOnHub: false, hasRoomClient: below(3) > 0 }))
  // A restore may lose anything, so most schedules have none.
  const hasRestores = has('backups') && below(3) === 0
  const wait = (...times: number[]): Step => ({ do: 'wait', ms: pick(times) })
  const maybe = (...steps: Step[]): Step[] => (below(2) === 0 ? steps : [])
  const kill = (...meanwhile: Step[]): Step[] =>
    has('server crashes')
      ? [{ do: 'crash', by: 'server' }, ...meanwhile, wait(1, 300), { do: 'start', by: 'server' }]
      : []
  const whileFull = (user: string, ...steps: Step[]): Step[] =>
    has('full disks') ? [{ do: 'fill disk', user }, ...steps, { do: 'free disk', user }] : steps
  const whileCut = (user: string, ...steps: Step[]): Step[] =>
    has('cuts') ? [{ do: 'cut', user }, ...steps, { do: 'heal', user }] : steps
  const call = (by: string, isQueued = below(3) > 0, plan = pick(plans)): Step[] =>
    has('calls') ? [{ do: 'call', by, isQueued, plan, afterMs: pick([0, 500, 5000]) }] : []
  const work = (by: string): Step[] =>
    Array.from({ length: 1 + below(4) }, () => (below(2) === 0 ? call(by) : change(by))).flat()
  const edit = (user: string, name: string): Step => {
    const { name: field, kind } = schedule.fields[0]!
    const edits = [{ field, edit: name in kinds[kind]!.edits ? name : 'add' }]
    return { do: 'change', by: `${user} 1`, edits, pick: below(1e6) }
  }

  /** Two users edit the same few rows. The server loses that, and they return at once or one after the other. */
  function teamwork(): Step[] {
    const pair = ['ann', pick(['bob', 'eve'])]
    const join = (user: string): Step[] => [
      { do: 'permit', user, role: {} },
      { do: 'heal', user },
      schedule.hasRows
        ? { do: 'subscribe', by: `${user} 1`, field: schedule.fields[0]!.name, filter: {} }
        : { do: 'start', by: `${user} 1` },
    ]
    const round = (...names: string[]): Step[] => pair.flatMap(user => [edit(user, pick(names)), wait(30, 100)])
    const edits = [...round('edit'), ...round('edit', 'blind'), ...round('add', 'edit')]
    const restart = kill(...maybe(...round('edit')))
    const late = pick(pair)
    const loss: Step[] =
      below(2) === 0 || !has('cuts')
        ? whileFull('server', ...edits, ...restart)
        : [...whileFull('server', ...edits, { do: 'cut', user: late }, ...restart, wait(1000)), wait(1, 5000)]
    return [...pair.flatMap(join), edit('ann', 'add'), wait(300), ...loss, { do: 'heal', user: late }, wait(500)]
  }

  function drawSteps(): Step[] {
    const { name: user, tabs } = pick(users)
    const all = Array.from({ length: tabs }, (_, tab) => `${user} ${tab + 1}`)
    const by = pick(all)
    const connected = pick(all.slice(0, 2))
    const each = (verb: 'start' | 'leave' | 'crash' | 'leave room') => all.map((by): Step => ({ do: verb, by }))
    const quit = (): Step[] => each(has('client crashes') ? pick(['leave', 'crash']) : 'leave')
    return pick<() => Step[]>([
      () => work(by),
      () => [...each('start'), ...work(by), wait(5, 50, 500)],
      () => whileCut(user, ...work(by), wait(1, 300), ...work(by)),
      () => [...work(by), wait(8, 15, 100), ...kill()],
      () =>
        has('evictions')
          ? maybe(...whileCut(user, ...work(by), wait(100), { do: 'evict', user }, ...work(by), wait(3000)))
          : [],
      teamwork,
      teamwork,
      () => whileFull('server', ...work(by), wait(100, 3000), ...maybe(...kill(), wait(300, 3000))),
      () => whileFull(user, ...maybe(...each('start')), ...work(by), wait(100, 3000), ...work(pick(all))),
      () => (has('full disks') ? [{ do: pick(['fill disk', 'free disk']), user }] : []),
      () => [...work(by), wait(1, 100, 100, 3000), { do: 'sign out', by }, ...maybe(...kill())],
      () => whileFull('server', change(by), wait(100), { do: 'sign out', by }, ...kill()),
      () => whileFull('server', ...work(by), ...each('leave room'), wait(100, idleMs), ...kill()),
      () => [...whileCut(user, ...work(by), wait(1, 100), ...quit()), { do: 'start client', by }, wait(100, 3000)],
      () => [{ do: 'tab latency', by: connected, ms: pick([1, 150, 400]) }, ...each('start'), ...work(connected)],
      () => [
        ...each('start'),
        { do: 'move', by: connected, to: [] },
        ...work(connected),
        wait(50, 500),
        { do: 'move', by: connected, to: ['server'] },
      ],
    ])()
  }

  function inApp(step: Step): Step[] {
    // The tabs of a browser always reach each other.
    if (step.do === 'separate' || step.do === 'rejoin') return []
    if (step.do !== 'back up' && step.do !== 'restore' && step.do !== 'lose disk') return [step]
    if (!hasRestores) return []
    if (step.do === 'back up')
      return [...call('ann 1', true, pick(['there', 'refused'])), wait(300), step, { do: 'back up room' }]
    return [step, ...maybe(wait(300, 3000), { do: 'accept loss' })]
  }

  const restore = (): Step[] => [{ do: pick(['restore room', 'copy backup']) }, ...maybe({ do: 'accept loss' })]
  // The added steps replace the last third of the schedule.
  const steps = schedule.steps
    .slice(0, Math.ceil((2 * schedule.steps.length) / 3))
    .flatMap(step => [
      ...(below(9) === 0 ? drawSteps() : []),
      ...(hasRestores && below(40) === 0 ? restore() : []),
      ...inApp(step),
    ])
  return { ...schedule, isApp: true, hasRoles: true, users, steps: [...steps, ...drawSteps()] }
}

/** Adds purges, which must lose no change, call or result. */
export function withPurges(schedule: Schedule, { below }: Dice): Schedule {
  const steps = schedule.steps.flatMap((step): Step[] => (below(15) === 0 ? [{ do: 'purge room' }, step] : [step]))
  return { ...schedule, steps }
}
