// Adds past visitors to a schedule, and thresholds at which its small room is tidied all the time.

import { kinds } from './kinds'
import { type DataClass, type Dice, type Field, type Schedule, type Step, serversOf, type User } from './schedule'

/** Longer than a store keeps deletions and losing writes for offline clients. */
const monthMs = 31 * 86_400_000

const otherThan = (of: DataClass): DataClass => (of === 'causal' ? 'eventual' : 'causal')

/** Moves fields to other classes. A transaction keeps the edits that share the class of its first one. */
function withClasses(schedule: Schedule, newClassOf: (field: Field) => DataClass): Schedule {
  const fields = schedule.fields.map(field => ({ ...field, of: newClassOf(field) }))
  const classOf = (name: string) => fields.find(field => field.name === name)!.of
  const steps = schedule.steps.map(step =>
    step.do === 'change'
      ? { ...step, edits: step.edits.filter(({ field }) => classOf(field) === classOf(step.edits[0]!.field)) }
      : step,
  )
  return { ...schedule, fields, steps }
}

/** Leaves the maps with rows alone in their class. Only a field of the next version may join them. */
function withMapsApart(schedule: Schedule, { below }: Dice): Schedule {
  const { of } = schedule.fields[0]!
  const isWithMaps = ({ kind, since }: Field) => kinds[kind]!.hasRows || (since > 1 && below(2) === 0)
  const maps = schedule.fields.slice(0, 2).map(({ name }) => name)
  const users = schedule.users.map(user => (below(3) > 0 ? { ...user, onDemand: [maps, maps] } : user))
  return withClasses({ ...schedule, users }, field => (isWithMaps(field) ? of : otherThan(of)))
}

/** Lets the first user hold all of the class without cards, since only a whole class has a hash. */
function withWholeClass(schedule: Schedule): Schedule {
  const { fields, users } = schedule
  const [cards, slots] = fields as [Field, Field]
  if (cards.of === slots.of) return schedule
  // Users share a hub only with private maps.
  if (users.some(({ isOnHub }) => isOnHub))
    return withClasses(schedule, field => (field === slots ? cards.of : field.of))
  const onDemand = users[0]!.onDemand!.map(names => names.filter(name => name !== slots.name))
  return {
    ...schedule,
    fields: fields.with(1, { ...slots, isPublic: true }),
    users: users.with(0, { ...users[0]!, onDemand }),
  }
}

/** Memberships must share the class of their rows, so a schedule with windows never has its maps apart. */
const withLayout = (schedule: Schedule, dice: Dice): Schedule =>
  !schedule.hasWindows && dice.below(3) === 0 ? withMapsApart(schedule, dice) : withWholeClass(schedule)

export function withAge(young: Schedule, dice: Dice): Schedule {
  const { below, pick, has } = dice
  const schedule = young.hasRows ? withLayout(young, dice) : young
  const { users, hasRows, isApp, topology } = schedule
  const tags = schedule.fields.find(({ name }) => name === 'tags')!
  const cards = schedule.fields[0]!
  // A deletion in a text always leaves something to compact, and its writers something to hash.
  const draft: Field = { name: 'draft', kind: 'text', of: hasRows ? otherThan(cards.of) : tags.of, since: 1 }
  const uploads: Field = { name: 'uploads', kind: 'files', of: tags.of, since: 1 }
  // The last fields take the probes.
  const fields = schedule.fields.toSpliced(schedule.fields.indexOf(tags), 0, draft, uploads)
  const edited = fields.filter(({ name }) => name !== 'memberships' && name !== uploads.name)
  const ordinary = edited.filter(({ kind }) => !kinds[kind]!.hasRows)
  const thresholds = {
    snapshotBytes: pick([1, 1, 100]),
    compactMs: pick([20, 200, 700]),
    compactDots: pick([1, 1, 3]),
    compactAgainMs: pick([500, 5000]),
    pastWritersMin: pick([1, 1, 2, 4]),
    pastAfterMs: pick([1, 100, 500, 2000]),
  }

  const wait = (...times: number[]): Step => ({ do: 'wait', ms: pick(times) })
  const maybe = (...steps: Step[]): Step[] => (below(2) === 0 ? steps : [])
  const edit = (by: string, { name, kind }: Field, edit: 'add' | 'remove', padding = 0): Step => ({
    do: 'change',
    by,
    edits: [{ field: name, edit: edit in kinds[kind]!.edits && has('removals') ? edit : 'add', padding }],
    pick: below(1e6),
  })
  /** A tab that is killed has another writer at its next start. */
  const quit = (by: string): Step => ({ do: by !== 'server' && has('client crashes') ? 'crash' : 'close', by })
  const visit = (by: string, ...edits: Step[]): Step[] => [
    ...[{ do: 'start', by } as const, wait(300), ...edits, wait(300)],
    ...[quit(by), ...(by === 'server' ? [{ do: 'start', by } as const] : [])],
  ]
  const row = (by: string): Step[] => (hasRows ? [edit(by, cards, 'add')] : [])
  const reconnect = (user: string): Step[] =>
    has('cuts') ? [{ do: 'cut', user }, wait(1, 600, 2500), { do: 'heal', user }, wait(100, 1500)] : []
  const tabsOf = ({ name, tabs }: User) => Array.from({ length: tabs }, (_, tab) => `${name} ${tab + 1}`)

  /** A long record is never merged, so only a snapshot frees its content. */
  function upload(by: string, meanwhile: Step): Step[] {
    // A store refuses a single value that is longer than a message.
    const padding = Math.min(schedule.sizes ? 3000 : 45_000, (schedule.sizes?.messageBytes ?? Infinity) / 4)
    const times = (draw: () => Step): Step[] => Array.from({ length: Math.min(16, Math.ceil(1000 / padding)) }, draw)
    const remove = () => edit(by, uploads, 'remove')
    return [...times(() => edit(by, uploads, 'add', padding)), meanwhile, ...times(remove)]
  }

  /** One visitor writes the ordinary fields, and the next empties them. Only the second leaves a row. */
  function earlyVisits(): Step[] {
    const [writer, remover] = [pick(['server', 'ann 1']), pick(['server', 'ann 1', `${pick(users).name} 1`])]
    const some = ordinary.filter(field => field === tags || field === draft || below(2) === 0)
    return [
      ...visit(writer, ...some.map(field => edit(writer, field, 'add')), ...maybe(...row(writer))),
      ...(has('backups') && !isApp ? maybe({ do: 'back up' }) : []),
      ...visit(remover, ...some.map(field => edit(remover, field, 'remove')), ...row(remover)),
    ]
  }

  /** Nothing runs meanwhile, and no change is pending. */
  function month(): Step[] {
    const servers = serversOf(topology)
    return [
      ...[...users.flatMap(tabsOf), ...servers.toReversed()].map((by): Step => ({ do: 'close', by })),
      wait(monthMs),
      ...servers.map((by): Step => ({ do: 'start', by })),
    ]
  }

  /** Offline work arrives when its surroundings are compacted, its writer is a past one, and another user is away. */
  function lateWork(user: string, field: Field): Step[] {
    if (!has('cuts')) return []
    const away = pick(users.filter(({ name }) => name !== user)).name
    const by = `${user} 1`
    return [
      ...[{ do: 'start', by } as const, { do: 'start', by: `${away} 1` } as const],
      ...[edit('server', field, 'add'), wait(300), { do: 'cut', user } as const],
      ...visit(by, edit(by, field, 'add'), edit(by, field, 'add'), edit(by, tags, 'add')),
      ...Array.from({ length: 3 }, () => edit('server', field, 'remove')),
      ...[edit('server', field, 'add'), wait(2500)],
      ...[edit('server', field, 'add'), edit('server', tags, 'add'), wait(300), { do: 'cut', user: away } as const],
      ...[{ do: 'heal', user } as const, { do: 'start', by } as const, wait(1000)],
      ...[{ do: 'heal', user: away } as const, wait(500)],
    ]
  }

  /** An old tab or a backup has a tag, and a new store has only the dots of the writer who has removed it. */
  function removedTag({ name: user, tabs }: User): Step[] {
    const [old, young] = pick([[1, 2] as const, [2, 1] as const]).map(tab => `${user} ${Math.min(tab, tabs)}`)
    const [writer, remover] = [pick(['server', 'ann 1']), pick(['server', 'ann 1'])]
    const field = pick([tags, tags, pick(ordinary)])
    const added = visit(writer, edit(writer, field, 'add'))
    const removed = [
      ...visit(remover, edit(remover, field, 'remove'), edit(remover, field, 'remove'), ...row(remover)),
      wait(600, 2500),
    ]
    const arrive: Step[] = [
      hasRows ? { do: 'subscribe', by: young!, field: cards.name, filter: {} } : { do: 'start', by: young! },
      wait(500),
    ]
    if (has('backups') && !isApp && below(3) === 0)
      return [...added, { do: 'back up' }, ...removed, ...arrive, { do: 'restore' }, { do: 'start', by: 'server' }]
    if (tabs === 1 || !has('cuts')) return [...added, ...removed, ...arrive]
    const home = serversOf(topology).slice(0, 1)
    const apart = (verb: 'separate' | 'rejoin'): Step[] => (isApp ? [] : [{ do: verb, by: old! }])
    return [
      ...[{ do: 'close', by: young! } as const, { do: 'start', by: old! } as const, ...added],
      ...[{ do: 'move', by: old!, to: [] } as const, ...apart('separate'), ...removed, ...arrive],
      ...maybe({ do: 'cut', user }),
      ...[...apart('rejoin'), wait(300, 3000), { do: 'move', by: old!, to: home } as const],
      { do: 'heal', user },
    ]
  }

  /** A change is rejected while another user is away. That user then meets its writer, in a row or in a whole field. */
  function oldRejection(): Step[] {
    if (!hasRows || !has('rules')) return []
    const reader = pick(users)
    const [by, tab] = [`${pick(users.filter(user => user !== reader)).name} 1`, pick(tabsOf(reader))]
    const ruled = pick(edited.filter(({ kind, since }) => kinds[kind]!.isRuled && since === 1))
    const bad: Step = { do: 'change', by, edits: [{ field: ruled.name, edit: 'add', isBad: true }], pick: below(1e6) }
    const later = pick(edited.filter(({ of }) => of === ruled.of))
    return [
      ...[...tabsOf(reader).map(quit), quit(by), { do: 'start', by } as const, wait(300), bad, wait(1, 500, 500)],
      ...[...maybe(...row(by)), wait(300), { do: 'start', by: tab } as const, wait(10, 600)],
      ...maybe({ do: 'subscribe', by: tab, field: cards.name, filter: {} }, wait(10, 600)),
      ...[edit(by, later, 'add'), ...row(by), wait(10, 600), ...maybe(...reconnect(reader.name))],
    ]
  }

  function drawSteps(): Step[] {
    const user = pick(users)
    const by = pick(tabsOf(user))
    const field = pick(edited)
    return pick<() => Step[]>([
      () => reconnect(user.name),
      () => [edit(by, field, 'add'), wait(1, 300), edit(pick([by, 'server']), field, 'remove'), wait(1, 1000)],
      () => visit(by, edit(by, field, pick(['add', 'remove']))),
      () => lateWork(user.name, field),
      // A store ends while it may be writing a snapshot.
      () => {
        const ended = pick([by, 'server'])
        const how = has(ended === by ? 'client crashes' : 'server crashes') ? 'crash' : 'close'
        return [
          ...upload(by, wait(100, 1200)),
          ...[wait(3, 10, 20, 50, 700), { do: how, by: ended } as const, { do: 'start', by: ended } as const],
        ]
      },
      () => removedTag(user),
    ])()
  }

  const first = [
    // A relay server takes a few seconds to read its stream.
    ...(topology === 'relay' ? [wait(5000)] : []),
    ...[{ do: 'start', by: 'ann 1' } as const, wait(300), ...upload('ann 1', wait(300)), wait(1200), quit('ann 1')],
    ...Array.from({ length: Math.ceil(thresholds.pastWritersMin / 2) + below(2) }, earlyVisits).flat(),
    ...maybe(wait(1000), ...month()),
    ...[edit('server', draft, 'add'), edit('server', draft, 'add'), edit('server', draft, 'remove')],
    ...[{ do: 'start', by: 'ann 1' } as const, wait(2500), ...reconnect('ann')],
    ...lateWork('ann', draft),
  ]
  // A later reset or repair would hide what these steps leave wrong.
  const last = [
    { do: 'start', by: 'server' } as const,
    ...users.flatMap(({ name: user }): Step[] => [{ do: 'heal', user }]),
    ...(has('permissions') ? [{ do: 'permit', user: 'ann', role: users[0]!.role } as const] : []),
    ...[wait(1200), ...upload('server', wait(1200)), wait(1200)],
    ...(hasRows && below(3) > 0 ? removedTag(users[0]!) : lateWork('ann', draft)),
  ]
  const steps = schedule.steps.flatMap(step => [...(below(40) === 0 ? drawSteps() : []), step])
  return { ...schedule, thresholds, fields, steps: [...first, ...oldRejection(), ...steps, ...oldRejection(), ...last] }
}
