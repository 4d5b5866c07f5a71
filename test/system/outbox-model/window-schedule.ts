// Adds windows, memberships and child rows to a schedule with rows.

import type { WindowQuery } from 'meldkit/store'
import { columns, owners, prefixes } from './row-kinds'
import type { Dice, Field, Role, Schedule, Step, User } from './schedule'
import { commentKeys } from './window-kinds'

function drawWindow({ name, kind, followsMembers }: Field, { pick, below }: Dice): WindowQuery {
  const some = (queries: readonly WindowQuery[], paths: readonly string[]): WindowQuery => ({
    ...(below(3) === 0 && pick(queries)),
    ...(paths.length > 0 && below(5) > 0 && { sortBy: pick(paths) }),
    descending: below(2) === 0,
    ...(below(8) > 0 && { limit: pick([0, 1, 1, 2, 2, 3, 5]) }),
  })
  const ranks = [{ $gte: 1 }, { $gt: -1, $lt: 3 }, { $lte: 'z' }, [1, 'top', null]]
  const keys = commentKeys.slice(3)
  const placed = [
    { prefix: pick(prefixes) },
    { where: { column: pick(columns) } },
    { where: { owner: owners.slice(1) } },
  ]
  if (name === 'pins') return some([{ keys }], ['token'])
  if (name === 'comments')
    return some([{ keys }, { where: { at: { rank: pick(ranks) } } }], ['at.rank', 'token', 'card'])
  if (!followsMembers) return some(placed, kind === 'mvSeats' ? [] : ['column', 'owner'])
  // The first version of the schema lacks `labels`.
  return some([...placed, { where: { votes: { $gte: 0 } } }], ['column', 'owner', 'votes', 'title', 'note', 'labels'])
}

/** @param change draws an allowed change of some of these fields. */
export function withWindows(
  schedule: Schedule,
  dice: Dice,
  change: (by: string, fields: readonly Field[]) => Step,
): Schedule {
  const { below, pick, has } = dice
  // Users share their counts only in a map without the rule `read`.
  const cards: Field = { ...schedule.fields[0]!, isPublic: false, followsMembers: pick(['only', 'only', 'and roles']) }
  const slots = schedule.fields[1]!
  const beside = (name: string, kind: string): Field => ({ name, kind, of: cards.of, since: 1 })
  const comments = { ...beside('comments', 'lwwComments'), parent: { map: cards.name, by: 'card' } }
  const pins = { ...beside('pins', 'lwwPins'), parent: { map: comments.name } }
  const members = beside('memberships', 'lwwMembers')
  const maps = [cards, cards, cards, comments, comments, pins, slots]

  function withChildren({ read, write, ...role }: Role): Role {
    // Lists often leave a user without any window.
    if (below(2) === 0) return role
    // A rule also reads the memberships that are hidden from its user.
    const added = [comments.name, pins.name, ...(below(2) === 0 ? [members.name] : [])]
    const extended = (names: readonly string[]) => (names.includes(cards.name) ? [...names, ...added] : names)
    return { ...role, ...(read && { read: extended(read) }), ...(write && { write: extended(write) }) }
  }
  const users = schedule.users.map((user): User => {
    const more = [cards, comments, pins].flatMap(({ name }) => (below(3) > 0 ? name : []))
    const onDemand = user.onDemand!.map(names => [...new Set([...names, ...more])])
    return { ...user, role: withChildren(user.role), onDemand }
  })
  // Few windows, so that tabs and users meet in the same ones.
  const windows = [...maps, ...maps].map(field => ({ field: field.name, filter: drawWindow(field, dice) }))
  const subscribe = (by: string): Step => ({ do: 'subscribe', by, ...pick(windows) })
  const edit = (by: string, ...edits: (readonly [Field, string])[]): Step => ({
    do: 'change',
    by,
    edits: edits.map(([{ name }, edit]) => ({ field: name, edit })),
    pick: below(1e6),
  })

  function drawSteps(): Step[] {
    const { name: user, tabs } = pick(users)
    const by = `${user} ${below(tabs) + 1}`
    const wait: Step = { do: 'wait', ms: pick([1, 20, 300]) }
    const resize: Step = { do: 'resize', by, rows: pick([1, 1, 3, -1, -2]) }
    const work = (author = by): Step => change(author, [pick(maps), members].slice(0, below(4) === 0 ? 2 : 1))
    const comment = () => [comments, pick(['add', 'move'])] as const
    const offline = (...steps: Step[]): Step[] =>
      has('cuts') ? [{ do: 'cut', user }, ...steps, { do: 'heal', user }, wait] : steps
    const reload: Step[] = has('reloads') ? [wait, { do: pick(['close', 'leave']), by }, { do: 'start', by }] : []
    const last = `${user} ${tabs}`
    const reorder = (): Step[] => [
      edit('server', [cards, pick(['add', 'move', 'give', 'remove'])]),
      edit('server', comment()),
    ]
    return pick<() => Step[]>([
      () => [subscribe(by), wait],
      () => [resize, wait],
      () => [resize, work('server'), resize],
      () => [work(), wait],
      () => [work(), work('server'), wait],
      () => [edit(by, [cards, pick(['move', 'give', 'vote'])]), wait],
      () => [edit(pick([by, 'server']), [members, 'add']), wait],
      () => [{ do: 'unsubscribe', by, field: pick(maps).name }],
      () => (has('transactions') ? [edit(by, [members, user], comment()), wait] : []),
      () => offline(edit(by, comment()), edit(by, [members, user]), edit(by, comment())),
      () => [edit(by, [members, user]), edit(by, [comments, 'move']), { do: 'wait', ms: 1500 }],
      () => [...reorder(), wait],
      () => offline(edit(by, [cards, pick(['move', 'remove'])]), edit(by, [comments, 'move']), ...reload),
      () => offline(work(), edit('server', [members, user]), work('server'), resize),
      () => offline(work(), ...reload),
      // Two tabs load other windows at other versions, and meet without a server.
      () => [
        subscribe(last),
        wait,
        { do: 'separate', by: last },
        subscribe(`${user} 1`),
        ...reorder(),
        ...reorder(),
        wait,
        ...offline({ do: 'rejoin', by: last }, { do: 'wait', ms: 3000 }),
      ],
    ])()
  }

  const times = (count: number, draw: () => Step): Step[] => Array.from({ length: count }, draw)
  const first = [
    ...users.map(({ name }) => edit('server', [members, name])),
    ...[cards, comments].flatMap(field => times(8, () => edit('server', [field, 'add']))),
    ...times(4, () => edit('server', [pins, 'add'])),
    ...users.flatMap(({ name, tabs }) => times(3, () => subscribe(`${name} ${pick([1, 1, tabs])}`))),
    { do: 'wait', ms: pick([1, 300, 300]) } as const,
  ]
  // The added steps replace the second half of the schedule.
  const steps = schedule.steps
    .slice(0, Math.ceil(schedule.steps.length / 2))
    .flatMap(step => [
      ...(below(3) === 0 ? drawSteps() : []),
      step.do === 'permit' ? { ...step, role: withChildren(step.role) } : step,
    ])
  // Each user holds both ends of a list, and asks for more. The rows between them are still missing.
  const atBothEnds = ({ name, onDemand }: User): Step[] =>
    [false, true].map(descending => ({
      do: 'subscribe',
      by: `${name} 1`,
      field: onDemand![0]!.includes(cards.name) ? cards.name : comments.name,
      filter: { descending, limit: 1 },
    }))
  const last: Step[] = [
    ...users.flatMap(atBothEnds),
    { do: 'wait', ms: 1000 },
    ...users.map(({ name }): Step => ({ do: 'resize', by: `${name} 1`, rows: 3 })),
  ]
  const selectorSizes = { fewRows: pick([0, 1, 3]), sliceRows: pick([1, 1, 2]), spareRows: pick([0, 1, 2]) }
  return {
    ...schedule,
    hasWindows: true,
    ...(below(3) > 0 && { selectorSizes }),
    fields: [cards, slots, comments, pins, members, ...schedule.fields.slice(2)],
    users,
    steps: [...first, ...steps, ...last],
  }
}
