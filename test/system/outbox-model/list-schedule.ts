// Gives the filters of a schedule with windows operators, several sort properties, `ignoreCase` and child rows.

import { isWindow, type Query } from './queries'
import { columns, owners } from './row-kinds'
import type { Dice, Field, Schedule, Step } from './schedule'

type Where = NonNullable<Query['where']>

const ofPlaced: readonly Where[] = [
  ...columns.map(column => ({ column: { $not: column } })),
  { owner: { $not: owners.slice(0, 1) } },
  { owner: { $isNull: false }, column: { $search: 'DO' } },
  { column: { $not: { $search: 'ne' } } },
]

const ofCards: readonly Where[] = [
  ...ofPlaced,
  { votes: { $not: { $lt: 0 } } },
  { title: { $search: 'OK 1' } },
  { note: { $not: { $search: 'ok' } } },
]

const ofComments: readonly Where[] = [
  { tags: { $has: 'bug' } },
  { tags: { $has: ['ui', 7] } },
  { tags: { $not: { $has: 'ui' } } },
  { tags: { $has: 'bug', $not: { $has: 7 } } },
  ...['', 'E', 'STRASSE', 'ä b'].map($search => ({ title: { $search } })),
  ...[true, false].map($isNull => ({ at: { rank: { $isNull } } })),
  ...[1, [null, 'top'], { $gt: 0 }].map($not => ({ at: { rank: { $not } } })),
  { at: { rank: { $gte: 0, $not: 1 } }, title: { $isNull: false } },
]

/** Returns the conditions for a map, and the properties that can order it. Most of those have ties. */
function choicesFor({ name, kind, followsMembers }: Field): readonly [readonly Where[], readonly string[]] {
  if (name === 'pins') return [[{ token: { $not: { $search: '1' } } }], ['token']]
  if (name === 'comments') return [ofComments, ['title', 'title', 'at.rank', 'card']]
  if (followsMembers) return [ofCards, ['column', 'owner', 'votes', 'note']]
  return [ofPlaced, kind === 'mvSeats' ? [] : ['column', 'owner']]
}

function drawList(field: Field, old: Query, { below, pick }: Dice): Query {
  const [conditions, paths] = choicesFor(field)
  const filter = { ...old, ...(below(4) > 0 && { where: { ...old.where, ...pick(conditions) } }) }
  if (!isWindow(old) || paths.length === 0) return filter
  const sortBy = Array.from({ length: pick([1, 2, 2, 3, 4]) }, () => pick(paths))
  const descending = below(3) === 0 ? below(2) === 0 : sortBy.map(() => below(2) === 0)
  return { ...filter, sortBy, descending, ignoreCase: below(2) === 0 }
}

export function withLists(schedule: Schedule, dice: Dice): Schedule {
  const fields = schedule.fields.map(field => (field.name === 'comments' ? { ...field, kind: 'lwwTagged' } : field))
  // Equal filters stay equal, so that tabs and users still meet in the same ones.
  const lists = new Map<string, Query>()
  const steps = schedule.steps.map((step): Step => {
    if (step.do !== 'subscribe' || step.filter.keys?.length === 0) return step
    const id = JSON.stringify([step.field, step.filter])
    const field = fields.find(({ name }) => name === step.field)!
    // Some filters of the earlier kind remain beside the new ones.
    if (!lists.has(id)) lists.set(id, dice.below(6) === 0 ? step.filter : drawList(field, step.filter, dice))
    return { ...step, filter: lists.get(id)! }
  })
  const withChildren = (step: Step): Step => {
    const child = step.do === 'subscribe' && fields.find(({ parent }) => parent?.map === step.field)
    if (!child || dice.below(2) === 0) return step
    return { ...step, children: { field: child.name, ...(child.parent!.by && { by: child.parent!.by }) } } as Step
  }
  return { ...schedule, fields, steps: steps.map(withChildren) }
}

/** Returns the names of the operators and orders that a filter uses. */
export function listFeaturesOf({ where, sortBy, ignoreCase }: Query): string[] {
  return [
    ...(JSON.stringify(where ?? {}).match(/\$(has|search|isNull|not)/g) ?? []),
    ...([sortBy].flat().length > 1 ? ['several sort properties'] : []),
    ...(ignoreCase ? ['ignoreCase'] : []),
  ]
}
