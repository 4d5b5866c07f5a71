// The edits of the users, and the values that must result. Each edit leaves the amount of live data as it was.

import { deepStrictEqual, equal } from 'node:assert/strict'
import { callsOf } from 'meldkit/store'
import { type actions, type Board, forbiddenText, isGuest, type Row, type RowMap, rowMaps } from './application'
import { type Device, finished, type Site } from './site'

/** The values that the room must have. The maps are in the order of creation. */
export interface Expected extends Readonly<Record<RowMap, Map<string, Row>>> {
  title: string
  readonly labels: Map<string, string>
  readonly seats: Map<string, string>
  readonly polls: Map<string, number>
  readonly notes: Map<string, string>
}

export interface Team {
  readonly site: Site
  readonly expected: Expected
  /** The number of rows so far, which sorts them. */
  created: number
}

export interface Tab {
  readonly store: Board
  readonly device: Device
}

export const guests = ['guest-a', 'guest-b']
const columns = ['todo', 'busy', 'done']
const lengths = { tasks: 60, comments: 600 }
const sizes = { tasks: 100, comments: 30, labels: 20, seats: 10, kept: 10 }

/** Returns text that does not compress. */
function noise({ site }: Team, length: number): string {
  let text = ''
  while (text.length < length) text += site.choice().toString(36)
  return text.slice(0, length)
}

const newKey = (team: Team): string => noise(team, 12)
const oldestKey = (map: ReadonlyMap<string, unknown>): string => [...map.keys()].find(key => !key.includes(' '))!

/** Only one device writes this row, also offline, and nobody deletes it. */
export const draftKey = (user: string): string => `draft ${user}`

function addRow(team: Team, { store }: Tab, map: RowMap, owner: string, key = newKey(team)): void {
  const row = {
    owner,
    column: columns[team.created % 3]!,
    text: noise(team, lengths[map]),
    at: 1_000_000 + team.created++,
  }
  team.expected[map].set(key, row)
  store[map].change(rows => {
    const edit = rows.at(key)
    edit.owner.set(row.owner)
    edit.column.set(row.column)
    edit.text.set(row.text)
    edit.at.set(row.at)
  })
}

function addKeptRows(team: Team, { store }: Tab): void {
  const [key, body] = [newKey(team), noise(team, 60)]
  team.expected.polls.set(key, 1)
  team.expected.notes.set(key, body)
  store.polls.change(polls => polls.at(key).votes.increment())
  store.notes.change(notes => notes.at(key).body.insert(0, body))
}

export function newTeam(site: Site): Team {
  const maps = { tasks: new Map(), comments: new Map(), labels: new Map(), seats: new Map() }
  return { site, created: 0, expected: { title: '', ...maps, polls: new Map(), notes: new Map() } }
}

/** Writes the live data of the whole year. A fifth of the rows belongs to guests. */
export async function fill(team: Team, tab: Tab, users: readonly string[], hasKeptRows: boolean): Promise<void> {
  for (const user of users) addRow(team, tab, 'tasks', user, draftKey(user))
  for (const map of rowMaps) for (let i = 0; i < sizes[map]; i++) addRow(team, tab, map, guests[i % 10] ?? 'staff')
  replaceLabels(team, tab)
  for (let i = 0; hasKeptRows && i < sizes.kept; i++) addKeptRows(team, tab)
  const { seats } = team.expected
  for (let i = 0; i < sizes.seats; i++) seats.set(newKey(team), noise(team, 8))
  const seated = tab.store.seats.change(edit => {
    for (const [key, name] of seats) edit.set(key, name)
  })
  equal((await finished(team.site, seated)).kind, 'ok')
}

/** Returns the keys of the rows that a user may replace, oldest first. */
function ownKeys({ expected }: Team, map: RowMap, user: string): string[] {
  const owner = isGuest(user) ? user : 'staff'
  return [...expected[map]].flatMap(([key, row]) => (row.owner === owner && !key.includes(' ') ? key : []))
}

export const newestRows = ({ tasks }: Board) => tasks.rows({ sortBy: 'at', descending: true, limit: 50 })

/** Loads the rows that the next edits need, and some windows. The filters differ each time. Returns their end. */
export async function browse(team: Team, { store, device }: Tab): Promise<() => void> {
  const { site, expected, created } = team
  const draws = [site.choice(), site.choice()] as const
  const filters = [
    ...rowMaps.map(map =>
      store[map].rows({ keys: [...ownKeys(team, map, device.user).slice(0, 3), draftKey(device.user)] }),
    ),
    store.tasks.rows({ where: { column: columns[draws[0] % 3]! }, sortBy: 'at', limit: 5 + (draws[1] % 10) }),
    store.comments.rows({ where: { at: { $gte: 1_000_000 + created - 20 } } }),
    store.labels.rows({}),
    ...(expected.polls.size === 0 ? [] : [store.polls, store.notes]).map(field =>
      field.rows({ keys: [...expected.polls.keys()].slice(0, 2) }),
    ),
  ]
  const ends = filters.map(filter => filter.subscribe(() => {}))
  await site.app.settle()
  for (let waits = 0; filters.some(filter => !filter.value.isComplete); waits++) {
    if (waits === 50) throw new Error(`The rows of ${device.user} have not loaded.`)
    await site.app.advance(200)
  }
  return () => {
    for (const end of ends) end()
  }
}

/** Replaces the user's oldest row with a new one. */
export function replaceRow(team: Team, tab: Tab, map: RowMap): void {
  const key = ownKeys(team, map, tab.device.user)[0]!
  const { owner } = team.expected[map].get(key)!
  team.expected[map].delete(key)
  tab.store[map].change(rows => rows.delete(key))
  addRow(team, tab, map, owner)
}

/** Rewrites the text of a row. The returned function notes that the server has the change. */
export function editRow(team: Team, { store, device }: Tab, map: RowMap, key = ownKeys(team, map, device.user)[1]!) {
  const text = noise(team, lengths[map])
  const receipt = store[map].change(rows => rows.at(key).text.set(text))
  const rows = team.expected[map]
  return { receipt, arrive: () => void rows.set(key, { ...rows.get(key)!, text }) }
}

/** Replaces all labels, which leaves their tombstones until a compaction. */
export function replaceLabels(team: Team, { store }: Tab): void {
  const { labels } = team.expected
  const old = [...labels.keys()].filter(key => !key.includes(' '))
  const added = Array.from({ length: sizes.labels }, () => [newKey(team), noise(team, 12)] as const)
  const replace = (map: { delete(key: string): unknown; set(key: string, value: string): unknown }): void => {
    for (const key of old) map.delete(key)
    for (const [key, value] of added) map.set(key, value)
  }
  replace(labels)
  store.labels.change(replace)
}

export function replaceKeptRows(team: Team, tab: Tab): void {
  const { polls, notes } = team.expected
  const [key, voted] = [...polls.keys()] as [string, string]
  polls.delete(key)
  notes.delete(key)
  polls.set(voted, polls.get(voted)! + 1)
  tab.store.notes.change(edit => edit.delete(key))
  tab.store.polls.change(edit => {
    edit.delete(key)
    edit.at(voted).votes.increment()
  })
  addKeptRows(team, tab)
}

export function editTitle(team: Team, { store }: Tab): void {
  const title = noise(team, 20)
  team.expected.title = title
  store.title.change(edit => edit.set(title))
}

export async function writeForbidden({ site }: Team, { store }: Tab): Promise<void> {
  const before = site.rejections
  const receipt = store.title.change(title => title.set(forbiddenText))
  equal((await finished(site, receipt.reached('all'))).kind, 'failed')
  equal(site.rejections > before, true, 'onRejected was not called.')
}

/** Moves the oldest seat, with a strong change or with an action. */
export async function moveSeat(team: Team, { store }: Tab, isAction: boolean): Promise<void> {
  const { seats, labels } = team.expected
  const [from, to, name] = [oldestKey(seats), newKey(team), noise(team, 8)]
  seats.delete(from)
  seats.set(to, name)
  if (isAction) labels.set('last move', to)
  const outcome: Promise<{ readonly kind: string }> = isAction
    ? callsOf<typeof actions>(store).move({ from, to, name })
    : store.seats.change(edit => {
        edit.delete(from)
        edit.set(to, name)
      })
  equal((await finished(team.site, outcome)).kind, 'ok')
}

/**
 * Throws unless a tab that is up to date shows the expected values. On demand, it may lack rows, but each of its rows
 * must be right.
 */
export function checkValues({ expected }: Team, { store, device: { kind, user } }: Tab): void {
  function check<Value>(name: string, shown: Iterable<readonly [string, Value]>, all: Iterable<[string, Value]>): void {
    const rows = new Map(shown)
    const right = new Map([...all].filter(([key]) => kind !== 'on demand' || rows.has(key)))
    for (const key of new Set([...rows.keys(), ...right.keys()]))
      deepStrictEqual({ user, name, key, row: rows.get(key) }, { user, name, key, row: right.get(key) })
  }
  equal(store.title.value, expected.title)
  for (const map of rowMaps)
    check(
      map,
      Array.from(store[map].value, ([key, row]) => [key, { ...row }] as const),
      [...expected[map]].filter(([, row]) => kind !== 'guest' || row.owner === user),
    )
  check('labels', store.labels.value, expected.labels)
  check(
    'polls',
    Array.from(store.polls.value, ([key, row]) => [key, row.votes] as const),
    expected.polls,
  )
  check(
    'notes',
    Array.from(store.notes.value, ([key, row]) => [key, String(row.body)] as const),
    expected.notes,
  )
}

export async function checkSeats({ site, expected }: Team, { store }: Tab): Promise<void> {
  const outcome = await finished(site, store.seats.read())
  deepStrictEqual(outcome.kind === 'ok' && new Map(outcome.value), expected.seats)
}
