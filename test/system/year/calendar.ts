// The days of the simulated year: who visits when, what they do, and when rooms and servers come and go.

import { equal } from 'node:assert/strict'
import { rowMaps } from './application'
import { type Device, finished, type Kind, newDevice, newDisk, newSite, openTab, pause, room } from './site'
import {
  browse,
  checkValues,
  draftKey,
  editRow,
  editTitle,
  fill,
  guests,
  moveSeat,
  newTeam,
  replaceKeptRows,
  replaceLabels,
  replaceRow,
  type Tab,
  type Team,
  writeForbidden,
} from './team'

export interface Setting {
  /**
   * True if the server never restarts, and the lasting tabs keep the room open. Otherwise those tabs wake every other
   * day, every visit takes seconds, and the server restarts weekly.
   */
  readonly isAlwaysOpen: boolean
  /** True if rows with counters and texts come and go too. */
  readonly hasKeptRows: boolean
  readonly visitsPerDay: number
  /** The number of short visits in the first three weeks, each of which leaves a writer in each class. */
  readonly launchVisits: number
  readonly seed: number
  /** A fault that the checks of the values must find: the storage of a device loses its offline edits. */
  readonly losesEdits: boolean
}

/** A tab that never closes. */
export interface LastingTab extends Tab {
  endBrowsing: () => void
}

export interface Year {
  readonly setting: Setting
  readonly team: Team
  /** The devices that keep their storage all year, and take turns to visit. */
  readonly devices: readonly Device[]
  readonly lasting: Readonly<Record<Kind, LastingTab>>
  /** The devices that read once a month. No log of changes reaches back that far. */
  readonly sleepers: readonly Device[]
  /** For each device with offline edits, the function that notes their arrival. */
  readonly unsent: Map<Device, () => void>
  /** The bytes of this month's returns of the devices of each kind, until they were up to date. */
  readonly returnBytes: Record<Kind, number[]>
  readonly startMs: number
  visits: number
}

const dayMs = 86_400_000
const launchDays = 21

export async function startYear(setting: Setting): Promise<Year> {
  const site = await newSite(setting.seed)
  const team = newTeam(site)
  const devices = [
    newDevice(site, 'whole', 'ann'),
    newDevice(site, 'on demand', 'bob'),
    newDevice(site, 'guest', guests[0]!),
    newDevice(site, 'on demand', 'cat'),
    newDevice(site, 'guest', guests[1]!),
    newDevice(site, 'on demand', 'dan'),
  ]
  async function lastingTab(kind: Kind, user: string): Promise<LastingTab> {
    const device = newDevice(site, kind, user)
    return { device, store: await openTab(site, device), endBrowsing: () => {} }
  }
  const whole = await lastingTab('whole', 'eve')
  await fill(
    team,
    whole,
    devices.map(({ user }) => user),
    setting.hasKeptRows,
  )
  const lasting = {
    whole,
    'on demand': await lastingTab('on demand', 'fay'),
    guest: await lastingTab('guest', guests[0]!),
  }
  const sleepers = [
    newDevice(site, 'whole', 'gil'),
    newDevice(site, 'on demand', 'hal'),
    newDevice(site, 'guest', guests[1]!),
  ]
  const returnBytes = { whole: [], 'on demand': [], guest: [] }
  const year = {
    setting,
    team,
    devices,
    lasting,
    sleepers,
    unsent: new Map(),
    returnBytes,
    visits: 0,
    startMs: site.app.clock.wallMs(),
  }
  await withLastingTabs(year, async () => {})
  return year
}

/** Runs `work` while the lasting tabs are online. */
export async function withLastingTabs({ setting, team, lasting }: Year, work: () => Promise<void>): Promise<void> {
  const { app } = team.site
  const transports = Object.values(lasting).map(({ device }) => device.lines[0].transport)
  for (const transport of transports) await app.online(transport)
  await app.advance('1s')
  await work()
  await app.advance('1s')
  if (!setting.isAlwaysOpen) for (const transport of transports) await app.offline(transport)
}

/** Runs one day, the first being 0. `atNight` runs after its visits. */
export async function liveDay(year: Year, day: number, atNight: () => Promise<void>): Promise<void> {
  const { setting, team } = year
  const { site } = team
  const { app } = site
  const pauseMs = Math.floor(dayMs / 2 / setting.visitsPerDay)
  for (let i = 0; i < setting.visitsPerDay; i++) {
    await visit(year)
    await pause(site, pauseMs)
  }
  for (let i = 0; day < launchDays && i < setting.launchVisits / launchDays; i++) {
    await launchVisit(year)
    await app.advance('1s')
  }
  if (day % 2 === 0) await withLastingTabs(year, () => workInLastingTab(year, day / 2))
  if (day % 30 === 29) for (const device of year.sleepers) await leave(team, await openAndRead(year, device, true))
  await pause(site, 3_600_000)
  if (day % 7 === 3) await replaceProject(year, Math.floor(day / 7))
  if (day % 7 === 5 && !setting.isAlwaysOpen) await app.restart()
  await atNight()
  await pause(site, year.startMs + (day + 1) * dayMs - app.clock.wallMs())
}

/** Every seventh visit is from a new device. The other periods are coprime, so each device does everything. */
async function visit(year: Year): Promise<void> {
  const { team, devices, unsent, setting } = year
  const { site } = team
  const number = year.visits++
  const known = devices[number % 7]
  if (known && number % 11 === 5 && !unsent.has(known)) return visitOffline(year, known)
  const device = known ?? newDevice(site, number % 3 === 0 ? 'whole' : 'on demand', `user-${1_000_000 + number}`)
  const tab = await openAndRead(year, device, known !== undefined)
  tab.store.online.change(me => me.set({ name: device.user }))
  for (const map of rowMaps) replaceRow(team, tab, map)
  replaceLabels(team, tab)
  if (setting.hasKeptRows) replaceKeptRows(team, tab)
  if (number % 19 === 1) editTitle(team, tab)
  if (number % 13 === 2) await writeForbidden(team, tab)
  if (number % 5 < 2) await moveSeat(team, tab, number % 5 === 0)
  if (number % 17 === 4) await openSecondTab(team, device)
  await leave(team, tab)
}

/** Opens a tab, and checks its values once it is up to date. */
async function openAndRead({ team, unsent, returnBytes }: Year, device: Device, isReturn: boolean): Promise<Tab> {
  const bytesBefore = device.lines[0].bytes
  const tab = { device, store: await openTab(team.site, device) }
  unsent.get(device)?.()
  unsent.delete(device)
  await browse(team, tab)
  await team.site.app.advance('1s')
  if (isReturn) returnBytes[device.kind].push(device.lines[0].bytes - bytesBefore)
  checkValues(team, tab)
  return tab
}

async function leave({ site }: Team, { store }: Tab): Promise<void> {
  await site.app.advance('2s')
  await finished(site, store.close())
}

/** The edit stays in the storage until the device's next visit. */
async function visitOffline({ team, unsent, setting }: Year, device: Device): Promise<void> {
  const { site } = team
  await site.app.offline(device.lines[0].transport)
  const tab = { device, store: await openTab(site, setting.losesEdits ? { ...device, disk: newDisk(room) } : device) }
  unsent.set(device, editRow(team, tab, 'tasks', draftKey(device.user)).arrive)
  await leave(team, tab)
  await site.app.online(device.lines[0].transport)
}

/** Replaces a row of each map. So each row has a writer of its own in month 2, as it has in month 12. */
async function launchVisit({ team }: Year): Promise<void> {
  const device = newDevice(team.site, 'on demand', 'visitor')
  const tab = { device, store: await openTab(team.site, device) }
  await browse(team, tab)
  for (const map of rowMaps) replaceRow(team, tab, map)
  await leave(team, tab)
}

async function openSecondTab(team: Team, device: Device): Promise<void> {
  const tab = { device, store: await openTab(team.site, device, 1) }
  await team.site.app.advance('1s')
  await browse(team, tab)
  checkValues(team, tab)
  editRow(team, tab, 'tasks').arrive()
  await leave(team, tab)
}

/** The lasting tabs take turns to change their filters and write. Now and then, a second tab opens beside one. */
async function workInLastingTab({ team, lasting }: Year, turn: number): Promise<void> {
  const tab = Object.values(lasting)[turn % 3]!
  const endBrowsing = await browse(team, tab)
  tab.endBrowsing()
  tab.endBrowsing = endBrowsing
  checkValues(team, tab)
  tab.store.online.change(me => me.set({ name: tab.device.user }))
  const { receipt, arrive } = editRow(team, tab, rowMaps[turn % 2]!)
  arrive()
  equal((await finished(team.site, receipt.reached('all'))).kind, 'ok')
  if (turn % 7 === 0) await writeForbidden(team, tab)
  if (turn % 4 === 0) await moveSeat(team, tab, turn % 8 < 4)
  if (turn % 10 === 0) await openSecondTab(team, tab.device)
  // A year of renewals would take minutes.
  tab.store.online.change(me => me.leave())
}

/** Each week has a room of its own, which is deleted two weeks later. */
async function replaceProject({ team: { site } }: Year, week: number): Promise<void> {
  const team = newTeam(site)
  const device = newDevice(site, 'whole', 'ann', `project-${week}`)
  const tab = { device, store: await openTab(site, device) }
  editTitle(team, tab)
  await leave(team, tab)
  if (week >= 2) await finished(site, site.app.server.delete(`project-${week - 2}`))
}
