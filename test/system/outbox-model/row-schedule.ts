// Adds rules per row and rows on demand to a schedule.

import type { WindowQuery } from 'meldkit/store'
import { cardKinds, columns, owners, prefixes, sharedKeys, slotKinds, teams } from './row-kinds'
import type { DataClass, Dice, Field, Role, Schedule, Step, User } from './schedule'

/** Returns a map whose rows have keys of their own, and one whose keys are reused. */
export const rowFieldsOf = (seed: number, someClass: () => DataClass): Field[] =>
  [cardKinds, slotKinds].map(all => {
    const kind = Object.keys(all)[seed % Object.keys(all).length]!
    return { name: kind, kind, of: someClass(), since: 1 }
  })

/** Long enough for a store to drop the rows that nobody subscribes to. */
const dropMs = 32_000

/** @param change draws an allowed change of some of these fields. */
export function withRows(
  schedule: Schedule,
  { below, pick, has }: Dice,
  change: (by: string, fields: readonly Field[]) => Step,
): Schedule {
  const { topology } = schedule
  // Without roles, a reloaded store does not know that it has a server, and follows any neighbor.
  const hasHub = below(6) === 0 && schedule.hasRoles
  const fields = schedule.fields.map((field, at) =>
    at < 2 && !hasHub && below(4) === 0 ? { ...field, isPublic: true } : field,
  )
  const [cards, slots] = fields as [Field, Field]
  const tags = fields.find(({ name }) => name === 'tags')!
  const someMaps = (): string[] => [cards.name, slots.name].filter(() => below(2) === 0)
  /** Sometimes an upgrade changes the option. */
  const drawOnDemand = (first = someMaps()) => [first, below(4) === 0 ? someMaps() : first]
  const roles = new Map<string, Role>()
  function withTeams(user: string, role: Role): Role {
    // A user who reads no such map has nothing to hide from other users on a hub.
    const read = hasHub && role.read && { read: [...new Set([...role.read, cards.name])] }
    roles.set(user, { ...role, ...read, teams: pick([[teams[0]], [teams[1]], teams, teams, []]) })
    return roles.get(user)!
  }
  const users = schedule.users.map(
    (user): User => ({
      ...user,
      role: withTeams(user.name, user.role),
      onDemand: drawOnDemand(),
      lacksUndo: below(2) === 1,
      isOnHub: hasHub && user.tabs === 1,
    }),
  )
  const filterOf = (field: Field): WindowQuery =>
    pick<WindowQuery>([
      {},
      { prefix: pick(prefixes) },
      { where: { column: pick(columns) } },
      { where: { owner: pick(owners) } },
      { prefix: pick(prefixes), where: { column: pick(columns) } },
      { keys: field === cards ? [] : [pick(sharedKeys)] },
    ])
  const subscribe = (by: string, field: Field): Step => ({
    do: 'subscribe',
    by,
    field: field.name,
    filter: filterOf(field),
  })

  function drawSteps(): Step[] {
    const { name: user, tabs } = pick(users)
    const [by, field] = [`${user} ${below(tabs) + 1}`, pick([cards, cards, slots])]
    const edit = (name: string): Step => ({
      do: 'change',
      by,
      edits: [{ field: field.name, edit: name }],
      pick: below(1e6),
    })
    const vote = edit(field.kind.endsWith('Seats') ? 'add' : 'vote')
    const unsubscribe: Step = { do: 'unsubscribe', by, field: field.name }
    const wait: Step = { do: 'wait', ms: pick([1, 20, 300]) }
    const choice = below(26)
    if (choice < 11) return [change(by, below(2) === 0 ? [field] : [field, tags]), wait]
    if (choice < 13) return [edit('add'), wait]
    if (choice < 14) return [change('server', [field, tags])]
    if (choice < 18) return [subscribe(by, field), wait]
    if (choice < 20) return [unsubscribe]
    // Write to a row, lose it, and write to it again.
    if (choice < 21) return [vote, unsubscribe, { do: 'wait', ms: dropMs }, vote]
    if (choice < 23) return [vote, { do: 'wait', ms: 300 }, vote]
    return has('permissions') ? [{ do: 'permit', user, role: withTeams(user, roles.get(user)!) }, wait] : []
  }

  const first = users.flatMap(({ name, onDemand = [] }) =>
    [cards, slots].flatMap(field =>
      onDemand.flat().includes(field.name) && below(3) > 0 ? subscribe(`${name} 1`, field) : [],
    ),
  )
  const steps = schedule.steps.flatMap(step => [
    ...(below(3) === 0 ? drawSteps() : []),
    step.do === 'permit' ? { ...step, role: withTeams(step.user, step.role) } : step,
  ])
  const hasFeed = topology.startsWith('rooms') && below(3) === 0
  return { ...schedule, hasRows: true, ...(hasFeed && { hasFeed }), fields, users, steps: [...first, ...steps] }
}
