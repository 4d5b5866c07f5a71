// A schedule is plain data that is generated from a seed. Any subset of its steps is valid, so it can be shrunk.

import { randomBits, saltOf } from '../../../src/lab/simulate/keyed-random'
import type { Thresholds } from '../../../src/store/make-node'
import type { Capacity } from '../../support/world/network'
import { withAge } from './age-schedule'
import { type AppStep, withApp, withPurges } from './app-schedule'
import { kinds } from './kinds'
import { withLines } from './lines'
import { withLists } from './list-schedule'
import type { Children, Query } from './queries'
import { rowFieldsOf, withRows } from './row-schedule'
import { type SleepStep, withSleep } from './sleep-schedule'
import { withSwitches } from './switches'
import { userNames, windowKinds } from './window-kinds'
import { withWindows } from './window-schedule'

export const topologies = ['server', 'rooms', 'rooms with save'] as const

/** The servers of each topology with several. In the edge ones, the second is the edge. A lax edge has no rules. */
export const severalServers = {
  members: ['server', 'server2', 'server3'],
  edge: ['server', 'server2'],
  relay: ['server', 'server2'],
  'lax edge': ['server', 'server2'],
} as const

/** Seeds from this one on have several servers. */
export const firstSeedOfSeveral = 1_000_001
/** The seeds from here to `firstSeedOfSeveral` have a room with a feed, whose calls often fail. */
export const firstSeedWithFeed = 900_000

/** Seeds from this one on have maps with rules per row, in all topologies. */
export const firstSeedWithRows = 2_000_001
/** Seeds from this one on also switch users. */
export const firstSeedWithSwitches = 3_000_001
/** Seeds from this one on have finite lines, small parts and large values. Half have rows, and some switch users. */
export const firstSeedWithLines = 4_000_001
/** Seeds from this one on have a room server with actions, room clients and failing disks. Half have rows. */
export const firstSeedOfApps = 5_000_001
/** Seeds from this one on have windows, memberships and child rows. A quarter each have finite lines or are apps. */
export const firstSeedWithWindows = 6_000_001
/** Seeds from this one on also undo and redo in editors. */
export const firstSeedWithEditors = 7_000_001
/** Seeds from this one on have storages with spares, and suspend their tabs. They extend earlier schedules. */
export const firstSeedWithSleep = 8_000_001
/** Seeds from here add purges to the schedule of an application. Every second one has windows. */
export const firstSeedWithPurges = 9_000_001
/** Seeds from this one on have past visitors and very low thresholds. They extend schedules of all earlier kinds. */
export const firstSeedWithAge = 10_000_001
/** Seeds from this one on give the filters of a schedule with windows operators and several sort properties. */
export const firstSeedWithLists = 11_000_001
const extendedByAge = [
  ...[1, firstSeedWithRows, firstSeedOfSeveral, firstSeedWithSwitches, firstSeedWithLines, firstSeedOfApps],
  ...[firstSeedWithWindows, firstSeedWithSleep, firstSeedWithPurges, firstSeedWithRows + 500_000],
  ...[firstSeedWithEditors, firstSeedWithFeed],
]
const extendedBySleep = [firstSeedOfApps, 1, firstSeedOfApps + 500_000, firstSeedWithSwitches, firstSeedWithEditors]

/** Seven seeds in a row have all topologies. */
const roundOf = (seed: number): number => Math.floor((seed - firstSeedWithLines) / 7)
const hasRowsAt = (seed: number): boolean =>
  seed < firstSeedWithLines ? seed >= firstSeedWithRows : seed >= firstSeedWithWindows || roundOf(seed) % 2 === 1
const hasSwitchesAt = (seed: number): boolean =>
  seed < firstSeedWithLines ? seed >= firstSeedWithSwitches : roundOf(seed) % 8 === 3
const isAppAt = (seed: number): boolean =>
  seed < firstSeedWithWindows ? seed >= firstSeedOfApps : roundOf(seed) % 4 === 1
const hasLinesAt = (seed: number): boolean =>
  seed < firstSeedWithWindows ? seed >= firstSeedWithLines : roundOf(seed) % 4 === 0

export type Topology = (typeof topologies)[number] | keyof typeof severalServers

export const serversOf = (topology: Topology): readonly string[] =>
  severalServers[topology as keyof typeof severalServers] ?? ['server']

export const hasEdge = ({ topology }: Pick<Schedule, 'topology'>): boolean => topology.endsWith('edge')

export const allFeatures = [
  'transactions',
  'removals',
  'undo',
  'rules',
  'permissions',
  'read lists',
  'no history',
  'tabs',
  'reloads',
  'client crashes',
  'server crashes',
  'cuts',
  'backups',
  'lost disks',
  'upgrades',
  'fast clocks',
  'full disks',
  'evictions',
  'calls',
] as const
export type Feature = (typeof allFeatures)[number]

export type DataClass = 'eventual' | 'causal'

export interface Field {
  readonly name: string
  readonly kind: string
  readonly of: DataClass
  /** The first version of the schema that has it. */
  readonly since: number
  /** True for a map with rules per row that has no read rule. */
  readonly isPublic?: boolean
  /** Set if the field `memberships` decides who reads its rows, alone or together with the teams of a role. */
  readonly followsMembers?: 'only' | 'and roles'
  readonly parent?: { readonly map: string; readonly by?: string }
}

/** A missing list means all fields. */
export interface Role {
  readonly read?: readonly string[]
  readonly write?: readonly string[]
  /** The owners whose rows the user may read. */
  readonly teams?: readonly string[]
}

export interface User {
  readonly name: string
  /** True if the user passes `replica`. */
  readonly isNamed: boolean
  readonly role: Role
  /** True if the servers grant the user `history: false`. */
  readonly lacksHistory?: boolean
  readonly aheadMs: number
  readonly undoGroupMs: number
  /** The first tab connects to the server. So does the second, but not the third. */
  readonly tabs: number
  /** The option `onDemand` in each version of the schema. */
  readonly onDemand?: readonly (readonly string[])[]
  /** True if its stores have no undo history, which would keep the rows that they have written. */
  readonly lacksUndo?: boolean
  /** True if the user shares a channel with other users. */
  readonly isOnHub?: boolean
  /** True if its tabs get their stores from `roomClient`. Each of them connects to the server. */
  readonly hasRoomClient?: boolean
}

export interface FieldEdit {
  readonly field: string
  readonly edit: string
  readonly isBad?: true
  /** The number of random characters that make its value large. */
  readonly padding?: number
}

/** `by` names a tab, such as `ann 1`, or is `server`. */
export type Step =
  | { readonly do: 'change'; readonly by: string; readonly edits: readonly FieldEdit[]; readonly pick: number }
  | { readonly do: 'undo' | 'redo'; readonly by: string; readonly of: DataClass; readonly editor?: number }
  /** Each of these ends a running store, which the next `start` or edit opens again. */
  | { readonly do: 'close' | 'leave' | 'crash'; readonly by: string }
  | { readonly do: 'start'; readonly by: string }
  | { readonly do: 'upgrade' | 'separate' | 'rejoin'; readonly by: string }
  | { readonly do: 'cut' | 'heal'; readonly user: string }
  | { readonly do: 'latency' | 'disk delay'; readonly user: string; readonly ms: number }
  /** Limits the lines of a user, or those of a server to the servers before it. That outlasts the other faults. */
  | { readonly do: 'throttle'; readonly user: string; readonly capacity?: Capacity }
  | { readonly do: 'permit'; readonly user: string; readonly role: Role }
  /** Changes the credentials of a device. Its tabs reconnect, or a server with `permit` changes their user. */
  | { readonly do: 'sign in'; readonly user: string; readonly as: string; readonly how: 'reconnect' | 'permit' }
  /** The stranger opens a tab on a user's device, with a copy of its storage. */
  | { readonly do: 'visit'; readonly user: string }
  /** Connects a tab to exactly these servers. */
  | { readonly do: 'move'; readonly by: string; readonly to: readonly string[] }
  /** A tab subscribes again after a reload. Empty `keys` stand for some rows that exist by then. */
  | {
      readonly do: 'subscribe'
      readonly by: string
      readonly field: string
      readonly filter: Query
      readonly children?: Children
    }
  /** Adds `rows` to the limit of each window of a tab. */
  | { readonly do: 'resize'; readonly by: string; readonly rows: number }
  /** Ends the subscriptions of a tab to a field. */
  | { readonly do: 'unsubscribe'; readonly by: string; readonly field: string }
  | { readonly do: 'back up' | 'restore' | 'lose disk' }
  | { readonly do: 'wait'; readonly ms: number }
  | AppStep
  | SleepStep

/** The options of all stores that set the size of parts and pieces. */
export interface Sizes {
  readonly messageBytes?: number
  readonly frameBytesMax?: number
}

export interface Schedule {
  readonly seed: number
  readonly topology: Topology
  readonly hasRoles: boolean
  readonly hasFeed?: true
  readonly hasRows?: true
  readonly hasSwitches?: true
  readonly isApp?: true
  readonly hasWindows?: true
  readonly hasSleep?: true
  readonly thresholds?: Thresholds | undefined
  /** Makes a small room build indexes, count in slices, and run out of spare rows. */
  readonly selectorSizes?:
    | { readonly fewRows: number; readonly sliceRows: number; readonly spareRows: number }
    | undefined
  /** Only schedules with finite lines have it. */
  readonly sizes?: Sizes
  readonly fields: readonly Field[]
  readonly users: readonly User[]
  readonly steps: readonly Step[]
}

export interface Dice {
  readonly below: (count: number) => number
  readonly pick: <Item>(items: readonly Item[]) => Item
  readonly has: (feature: Feature) => boolean
}

const classes = ['eventual', 'causal'] as const
const kindNames = Object.keys(kinds).filter(name => !kinds[name]!.hasRows && name !== 'files' && !(name in windowKinds))

/** Four types per schedule make edits collide. The first follows the seed, so that few seeds cover all. */
function drawFields(seed: number, dice: Dice): Field[] {
  const { pick, below } = dice
  const hasRows = hasRowsAt(seed)
  const main = pick(classes)
  const some = (): DataClass => (below(4) === 0 ? pick(classes) : main)
  const names = new Set([kindNames[seed % kindNames.length]!, pick(['pnCounter', 'text', 'resettableCounter'])])
  while (names.size < (hasRows ? 2 : 4)) names.add(pick(kindNames))
  return [
    ...(hasRows ? rowFieldsOf(seed, some) : []),
    ...[...names].map(kind => ({ name: kind, kind, of: some(), since: 1 })),
    { name: 'tags', kind: 'addWinsSet', of: main, since: 1 },
    // A custom type must be declared one release before it is written (docs/schema-evolution.md).
    { name: 'later', kind: pick(kindNames.filter(kind => kind !== 'custom')), of: some(), since: 2 },
  ]
}

function drawRole(fields: readonly Field[], { below, has }: Dice): Role {
  const some = (names: readonly string[]) => names.filter(() => below(3) > 0)
  const names = some(fields.map(({ name }) => name))
  const choice = below(8)
  if (choice < 3 && has('read lists')) return { read: names, write: choice === 0 ? some(names) : names }
  if (choice < 5 && has('permissions')) return { write: choice === 3 ? [] : names }
  return {}
}

function drawChange(by: string, fields: readonly Field[], dice: Dice, isBad: boolean): Step {
  const { pick, below, has } = dice
  const first = pick(isBad ? fields.filter(({ kind, since }) => kinds[kind]!.isRuled && since === 1) : fields)
  const others = fields.filter(field => field !== first && field.of === first.of && below(2) === 0)
  const editOf = ({ name, kind }: Field): FieldEdit => {
    const edits = Object.keys(kinds[kind]!.edits).filter(edit => edit !== 'remove' || has('removals'))
    return { field: name, edit: below(4) === 0 ? 'add' : pick(edits) }
  }
  const edits = [
    isBad ? ({ field: first.name, edit: 'add', isBad } as const) : editOf(first),
    ...(has('transactions') && below(3) < (isBad ? 2 : 1) ? others.map(editOf) : []),
  ]
  return { do: 'change', by, edits, pick: below(1e6) }
}

/** Returns a few steps. Single faults rarely matter, so some come with the steps that make them dangerous. */
function drawSteps(fields: readonly Field[], users: readonly User[], dice: Dice): Step[] {
  const { pick, below, has } = dice
  const { name: user, tabs } = pick(users)
  const tab = (): string => `${user} ${below(tabs) + 1}`
  const by = tab()
  const wait = (...times: number[]): Step => ({ do: 'wait', ms: pick(times) })
  const when = (feature: Feature, ...steps: Step[]): Step[] => (has(feature) ? steps : [])
  const undo = (by: string): Step[] => when('undo', { do: pick(['undo', 'undo', 'redo']), by, of: pick(fields).of })
  const edit = (by: string): Step[] =>
    below(6) === 0 ? undo(by) : [drawChange(by, fields, dice, has('rules') && below(6) === 0)]
  const burst = (): Step[] =>
    Array.from({ length: 2 + below(5) }, () => (below(4) === 0 ? [wait(1, 30), ...edit(tab())] : edit(by))).flat()
  const reload = (): Step[] => when('reloads', { do: pick(['close', 'leave']), by }, { do: 'start', by })
  const crash = (): Step[] => when('client crashes', { do: 'crash', by })
  const permit = (): Step[] => when('permissions', { do: 'permit', user, role: drawRole(fields, dice) })
  const restart = (): Step[] => [wait(1, 300, 3000), { do: 'start', by: 'server' }]
  const serverCrash = (): Step[] => when('server crashes', { do: 'crash', by: 'server' }, ...restart())
  const maybe = (steps: Step[]): Step[] => (below(2) === 0 ? steps : [])
  const choices: readonly (readonly [weight: number, draw: () => Step[]])[] = [
    [8, () => edit(by)],
    [3, burst],
    [1, () => [drawChange('server', fields, dice, false)]],
    [5, () => [wait(1, 5, 20, 100, 500, 2500)]],
    [2, reload],
    [1, crash],
    [1, () => when('reloads', { do: 'close', by })],
    [2, () => [{ do: 'start', by }]],
    [2, permit],
    [1, () => when('cuts', { do: 'cut', user })],
    [2, () => when('cuts', { do: 'heal', user })],
    [1, () => when('tabs', { do: pick(['separate', 'rejoin', 'rejoin']), by })],
    [1, () => [{ do: 'latency', user, ms: pick([1, 40, 400]) }]],
    [1, () => [{ do: 'disk delay', user: pick([user, 'server']), ms: pick([1, 30, 600]) }]],
    [1, () => when('upgrades', { do: 'upgrade', by: pick([by, by, 'server']) })],
    [1, () => when('reloads', { do: 'close', by: 'server' }, ...restart())],
    [1, () => when('backups', { do: 'back up' })],
    [1, () => maybe(when('backups', { do: 'restore' }, ...restart()))],
    [1, () => maybe(maybe(when('lost disks', { do: 'lose disk' }, ...restart())))],
    // Work offline.
    [
      3,
      () => [
        ...when('cuts', { do: 'cut', user }),
        ...burst(),
        ...maybe([wait(1, 50), ...pick([reload, crash, permit])(), ...maybe(burst())]),
        { do: 'heal', user },
      ],
    ],
    // Crash the server before it has saved its verdicts.
    [2, () => [...burst(), wait(8, 15, 100), ...maybe(crash()), ...maybe(permit()), ...serverCrash()]],
  ]
  let rest = below(choices.reduce((sum, [weight]) => sum + weight, 0))
  for (const [weight, draw] of choices) {
    rest -= weight
    if (rest < 0) return draw()
  }
  return []
}

/** Returns the faults that only several servers have. */
function drawServerSteps(servers: readonly string[], users: readonly User[], { pick, below, has }: Dice): Step[] {
  const { name: user, tabs } = pick(users)
  const [other, by] = [pick(servers.slice(1)), `${user} ${below(Math.min(tabs, 2)) + 1}`]
  const wait: Step = { do: 'wait', ms: pick([1, 30, 300, 3000]) }
  const choices: readonly (readonly [Feature, ...Step[]])[] = [
    ['cuts', { do: 'move', by, to: [pick(servers)] }],
    ['cuts', { do: 'move', by, to: below(3) === 0 ? servers : [other] }],
    ['cuts', { do: 'cut', user: other }],
    ['cuts', { do: 'heal', user: other }],
    ['cuts', { do: 'heal', user: other }],
    ['reloads', { do: 'close', by: other }, wait, { do: 'start', by: other }],
    ['server crashes', { do: 'crash', by: other }, wait, { do: 'start', by: other }],
    ['server crashes', { do: 'disk delay', user: other, ms: pick([1, 30, 600]) }],
  ]
  const [feature, ...steps] = pick(choices)
  return has(feature) ? steps : []
}

export function scheduleOf(seed: number, features: readonly Feature[] = allFeatures): Schedule {
  const salt = saltOf(seed)
  let drawn = 0
  const below = (count: number): number => randomBits(salt, 0, drawn++) % count
  const dice: Dice = { below, pick: items => items[below(items.length)]!, has: name => features.includes(name) }
  if (seed >= firstSeedWithLists) {
    const plain = scheduleOf(firstSeedWithWindows + ((seed - firstSeedWithLists) % 1_000_000), features)
    return withLists({ ...plain, seed }, dice)
  }
  if (seed >= firstSeedWithAge) {
    const [at, { length }] = [seed - firstSeedWithAge, extendedByAge]
    const young = scheduleOf(extendedByAge[at % length]! + (Math.floor(at / length) % 100_000), features)
    return withAge({ ...young, seed }, dice)
  }
  if (seed >= firstSeedWithPurges) {
    const at = Math.floor((seed - firstSeedWithPurges) / 2)
    const candidates = Array.from({ length: 28 }, (_, i) => firstSeedWithWindows + 28 * Math.floor(at / 7) + i)
    const base = seed % 2 === 1 ? firstSeedOfApps + at : candidates.filter(isAppAt)[at % 7]!
    return withPurges({ ...scheduleOf(base, features), seed }, dice)
  }
  if (seed >= firstSeedWithSleep) {
    const [at, { length }] = [seed - firstSeedWithSleep, extendedBySleep]
    const awake = scheduleOf(extendedBySleep[at % length]! + Math.floor(at / length), features)
    return withSleep({ ...awake, seed }, dice, by => drawChange(by, awake.fields, dice, false))
  }
  const fields = drawFields(seed, dice)
  const users = userNames.map((name, at) => ({
    name,
    isNamed: below(2) === 0,
    role: at === 0 ? {} : drawRole(fields, dice),
    // From a stream of its own, so that it changes nothing else in a schedule.
    lacksHistory: dice.has('no history') && randomBits(salt, 1, at) % 4 === 0,
    aheadMs: dice.has('fast clocks') && below(6) === 0 ? 3_600_000 : 0,
    undoGroupMs: dice.pick([0, 0, 500]),
    tabs: dice.has('tabs') ? dice.pick([1, 2, 3]) : 1,
  }))
  const steps: Step[] = [
    ...users.flatMap(({ name }): Step[] => (below(4) > 0 ? [{ do: 'start', by: `${name} 1` }] : [])),
    { do: 'disk delay', user: 'server', ms: dice.pick([1, 30, 600]) },
    { do: 'wait', ms: dice.pick([1, 200, 200]) },
  ]
  while (steps.length < 25) steps.push(...drawSteps(fields, users, dice))
  if (dice.has('backups')) steps.push({ do: 'back up' })
  while (steps.length < 91) steps.push(...drawSteps(fields, users, dice))
  const hasRoles = below(4) > 0
  if (seed < firstSeedWithFeed)
    return { seed, topology: topologies[seed % topologies.length]!, hasRoles, fields, users, steps }
  if (seed < firstSeedOfSeveral)
    return { seed, topology: topologies[1 + (seed % 2)]!, hasRoles, hasFeed: true, fields, users, steps }
  const change = (by: string, some: readonly Field[] = fields): Step => drawChange(by, some, dice, false)
  function withMaps(plain: Schedule): Schedule {
    let schedule = hasRowsAt(seed) ? withRows(plain, dice, change) : plain
    if (seed >= firstSeedWithWindows) schedule = withWindows(schedule, dice, change)
    return seed >= firstSeedWithEditors && dice.has('undo') ? withEditors(schedule, dice) : schedule
  }
  if (isAppAt(seed)) {
    const plain: Schedule = { seed, topology: topologies[1 + (seed % 2)]!, hasRoles, fields, users, steps }
    return withApp(withMaps(plain), dice, change)
  }
  const choices = [...(seed >= firstSeedWithRows ? topologies : []), ...Object.keys(severalServers)] as Topology[]
  const topology = choices[seed % choices.length]!
  const servers = serversOf(topology)
  const mixed = steps.flatMap(step =>
    servers.length > 1 && below(6) === 0 ? [...drawServerSteps(servers, users, dice), step] : step,
  )
  let schedule = withMaps({ seed, topology, hasRoles, fields, users, steps: mixed })
  if (hasSwitchesAt(seed)) schedule = withSwitches(schedule, dice, change)
  return hasLinesAt(seed) ? withLines(schedule, dice, servers) : schedule
}

/** Returns the server that a user connects to at first. */
export function homeOf({ topology, users }: Schedule, user: string): string {
  const servers = serversOf(topology)
  return servers[users.findIndex(({ name }) => name === user)] ?? servers.at(-1)!
}

/** Adds an undo or redo in an editor after some changes. `editor` selects one of the texts that have such a step. */
function withEditors(schedule: Schedule, { below, pick }: Dice): Schedule {
  const steps = schedule.steps.flatMap((step): Step[] => {
    if (step.do !== 'change' || step.by === 'server' || below(2) === 0) return [step]
    const { of } = pick(schedule.fields)
    return [step, { do: pick(['undo', 'undo', 'redo']), by: step.by, of, editor: below(100) }]
  })
  return { ...schedule, steps }
}
