// Takes the measurements of the simulated year. Each also checks the values that it has moved.

import { deepStrictEqual } from 'node:assert/strict'
import { stepsSinceLastCount } from '../../support/steps'
import { isGuest } from './application'
import { withLastingTabs, type Year } from './calendar'
import type { Figure, Month } from './figures'
import { type Held, heldBy } from './heap'
import { bytesIn, type Disk, finished, type Kind, newDevice, openTab, room } from './site'
import { checkSeats, checkValues, editRow, guests, newestRows } from './team'

const kinds: readonly Kind[] = ['whole', 'on demand', 'guest']
const adjectives = { whole: 'whole', 'on demand': 'on-demand', guest: 'guest' } as const

function note({ peaks }: Month, figure: Figure, value: number): void {
  peaks[figure] = Math.max(peaks[figure] ?? 0, value)
}

/** Counts the steps of the server and all open stores. */
async function stepsOf(work: () => Promise<void>): Promise<number> {
  const isBundle = (url: string): boolean => url === import.meta.url
  stepsSinceLastCount(isBundle)
  await work()
  return stepsSinceLastCount(isBundle)
}

const devicesOf = ({ devices, sleepers, lasting }: Year) => [
  ...devices,
  ...sleepers,
  ...Object.values(lasting).map(({ device }) => device),
]
const serverDisks = ({ team }: Year): Disk[] => [...team.site.disks.values()]

export function startMonth(year: Year): void {
  for (const disk of [...serverDisks(year), ...devicesOf(year).map(({ disk }) => disk)]) disk.peakBytes = bytesIn(disk)
  for (const kind of kinds) year.returnBytes[kind] = []
}

/** A storage notes its size after each write, so these peaks are exact. */
export function endMonth(year: Year, month: Month): void {
  const disk = year.team.site.disks.get(room)!
  const others = serverDisks(year).filter(other => other !== disk)
  note(
    month,
    'stored bytes, server',
    others.reduce((sum, other) => sum + bytesIn(other), disk.peakBytes),
  )
  for (const { kind, disk } of devicesOf(year)) note(month, `stored bytes, ${adjectives[kind]} device`, disk.peakBytes)
  for (const kind of kinds) {
    const bytes = year.returnBytes[kind].sort((a, b) => a - b)
    note(month, `reopen bytes, ${kind}`, bytes.at(-1)!)
    // The peak is that of a sleeper, which would hide a growth of the usual returns. Those cost twice as much if the
    // log of changes does not reach back, so a median would jump between two values.
    const usual = bytes.slice(0, -1)
    note(month, `mean reopen, ${kind}`, usual.reduce((sum, each) => sum + each) / usual.length)
  }
}

export async function probe(year: Year, month: Month): Promise<void> {
  const { site } = year.team
  await withLastingTabs(year, async () => {
    note(month, 'stored bytes, backup', (await finished(site, site.app.server.backup(room))).length)
    for (const kind of kinds) await probeFirstLoad(year, month, kind)
    for (const kind of kinds) await probeReconnect(year, month, kind)
    await probeWrites(year, month)
  })
}

/** A tab with some rows lists more writers the older its weekly review is. So a peak needs each age of that review. */
export const probeReconnects = (year: Year, month: Month): Promise<void> =>
  withLastingTabs(year, async () => {
    for (const kind of kinds) await probeReconnect(year, month, kind)
  })

async function probeFirstLoad({ team }: Year, month: Month, kind: Kind): Promise<void> {
  const { site, expected } = team
  const device = newDevice(site, kind, kind === 'guest' ? guests[1]! : 'reader')
  const tab = { device, store: await openTab(site, device) }
  const newest = newestRows(tab.store)
  newest.subscribe(() => {})
  await site.app.advance('1s')
  note(month, kind === 'on demand' ? 'first load, newest 50' : `first load, ${kind}`, device.lines[0].bytes)
  checkValues(team, tab)
  if (kind !== 'guest') deepStrictEqual(newest.value.keys, [...expected.tasks.keys()].slice(-50).reverse())
  if (kind === 'whole') {
    await checkSeats(team, tab)
    // The id of a writer ends with a long number.
    month.writers = new Set(
      Buffer.from(tab.store.export())
        .toString('latin1')
        .match(/[\w-]+#\d{8,}/g),
    ).size
  }
  await finished(site, tab.store.close())
}

/** Returns the bytes written so far to the storages of the server and the lasting tabs. */
const writtenBytes = (year: Year): number =>
  [...serverDisks(year), ...Object.values(year.lasting).map(({ device }) => device.disk)].reduce(
    (sum, disk) => sum + disk.writtenBytes,
    0,
  )

/** One edit writes more only if it makes a snapshot due. */
const editBytesMax = 16_384

/**
 * A lasting tab misses one edit, twice. The bytes of both reconnects count. The steps are those of the second, since a
 * store may walk its writers once after some of them have become past. If the second causes a snapshot, a third counts
 * instead, because snapshots are a cost of writes.
 */
async function probeReconnect(year: Year, month: Month, kind: Kind): Promise<void> {
  const { team, lasting } = year
  const { app } = team.site
  const tab = lasting[kind]
  const [line] = tab.device.lines
  const key = [...tab.store.tasks.value.keys()].find(each => !each.includes(' '))
  async function reconnect(): Promise<{ steps: number; written: number }> {
    await app.offline(line.transport)
    editRow(
      team,
      lasting[kind === 'whole' ? 'on demand' : 'whole'],
      'tasks',
      kind === 'whole' ? undefined : key,
    ).arrive()
    await app.advance('500ms')
    const [sentBefore, writtenBefore] = [line.bytes, writtenBytes(year)]
    const steps = await stepsOf(async () => {
      await app.online(line.transport)
      await app.advance('500ms')
    })
    note(month, `reconnect bytes, ${kind}`, line.bytes - sentBefore)
    checkValues(team, tab)
    return { steps, written: writtenBytes(year) - writtenBefore }
  }
  await reconnect()
  const second = await reconnect()
  note(month, `reconnect steps, ${kind}`, (second.written > editBytesMax ? await reconnect() : second).steps)
}

/** Some writes also merge earlier records, or cause a snapshot. So the mean needs enough for several of those. */
const writes = 1024

/** The whole tab edits a row, which the server saves and sends to the other tabs. */
async function probeWrites(year: Year, month: Month): Promise<void> {
  const { team, lasting } = year
  const devices = Object.values(lasting).map(({ device }) => device)
  const sent = (): number => devices.reduce((sum, { lines }) => sum + lines[0].bytes, 0)
  // The on-demand tab holds the task, and not the comment, so that each probe does the same work.
  const { tasks, comments } = lasting['on demand'].store
  const rows = [
    ['tasks', [...tasks.value.keys()].find(key => !key.includes(' '))],
    [
      'comments',
      [...team.expected.comments].find(([key, { owner }]) => !comments.value.has(key) && !isGuest(owner))?.[0],
    ],
  ] as const
  const sentBefore = sent()
  const writtenBefore = writtenBytes(year)
  const steps = await stepsOf(async () => {
    for (let i = 0; i < writes; i++) {
      const [map, key] = rows[i % 2]!
      editRow(team, lasting.whole, map, key).arrive()
      await team.site.app.advance('500ms')
    }
    // Tabs with some rows have skipped the dots of these writes. Their next handshake pays for that, so it counts here.
    for (const { lines } of devices) await team.site.app.offline(lines[0].transport)
    for (const { lines } of devices) await team.site.app.online(lines[0].transport)
    await team.site.app.advance('500ms')
  })
  note(month, 'write, bytes on the wire', (sent() - sentBefore) / writes)
  note(month, 'write, steps', steps / writes)
  note(month, 'write, bytes on disks', (writtenBytes(year) - writtenBefore) / writes)
}

/** Returns what holds the memory, by figure. */
export async function probeHeap(year: Year, month: Month): Promise<Map<Figure, Held>> {
  const { team, lasting } = year
  const held = new Map<Figure, Held>()
  await withLastingTabs(year, async () => {
    const all = await heldBy({
      server: team.site.app.server,
      'whole tab': lasting.whole.store,
      'on-demand tab': lasting['on demand'].store,
      'guest tab': lasting.guest.store,
    })
    for (const name of Object.keys(all) as (keyof typeof all)[]) held.set(`heap, ${name}`, all[name])
  })
  for (const [figure, { bytes }] of held) note(month, figure, bytes)
  return held
}
