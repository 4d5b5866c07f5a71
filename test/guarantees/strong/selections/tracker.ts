// An issue tracker in one strong group, for the tests of windows, memberships and child rows.

import { lwwMap, register, strong } from 'meldkit'
import { type LiveWindow, rulesOf, type Store } from 'meldkit/store'
import type { World } from '../../quorum/maps'
import { openServers, type User } from './row-rules'

export type Issue = { team: string; created: number; title: string }

export const Tracker = {
  teams: strong(lwwMap<string[]>(), { group: 'tracker' }),
  publicTeam: strong(register(''), { group: 'tracker' }),
  issues: strong(lwwMap<Issue>(), { group: 'tracker' }),
  comments: strong(lwwMap<{ issue: string; text: string }>(), { group: 'tracker' }),
}
export type TrackerStore = Store<typeof Tracker>

export const byTeam = rulesOf<typeof Tracker, User>(Tracker, {
  issues: {
    readRows: ({ user, value }) => ({ where: { team: [value.publicTeam, ...(value.teams.get(user.id) ?? [])] } }),
  },
  comments: { parent: { map: 'issues', by: 'issue' } },
})

export const onDemand = { onDemand: ['issues', 'comments'] }

export const newest = ({ issues }: TrackerStore, limit: number) =>
  issues.rows({ sortBy: 'created', descending: true, limit })

export const summary = ({ kind, keys, total }: LiveWindow<unknown>): string => `${kind}: ${keys.join(' ')} of ${total}`

export const issueOf = (created: number, team: string): Issue => ({ team, created, title: `<${team} ${created}>` })

/** The even issues are of the team ENG, which has Ann and Bob. The odd ones are of SEC. */
export async function openTracker(world: World, size: number, members = ['a'], rules = byTeam) {
  const opened = await openServers(world, Tracker, members, rules)
  const { issues, teams } = opened.server
  await world.ok(teams.change(edit => void ['ann', 'bob'].map(name => edit.set(name, ['ENG']))))
  await world.ok(
    issues.change(edit => {
      for (let i = 0; i < size; i++) edit.set(`i${i}`, issueOf(i, i % 2 ? 'SEC' : 'ENG'))
    }),
  )
  async function put(created: number, team: string): Promise<void> {
    await world.ok(issues.change(edit => edit.set(`i${created}`, issueOf(created, team))))
    await world.pass(200)
  }
  async function watched<Live extends { subscribe(listener: () => void): unknown }>(live: Live): Promise<Live> {
    live.subscribe(() => {})
    await world.pass(300)
    return live
  }
  return { ...opened, put, watched }
}
