// Room clients beside a suspended tab, which keeps the lock of a room, of the list of rooms or of the sign-in.

import { expect, test } from 'vitest'
import { notesIn, schema, type Tab } from '../../store/notes'
import { onPhone, type Phone } from '../../store/spare-stories'
import { slow } from '../../support/depth'
import type { DocClient } from '../../support/world/world'

const newClient = (w: Phone): DocClient =>
  w.roomClient(schema, { user: 'ann', browser: w.tabs, disk: w.storage, line: w.line })
const enter = async (w: Phone, client: DocClient) => (await w.wait(client.docs.open('doc'))) as unknown as Tab

/** Starts the server, and resolves to a function that returns its notes. */
async function goOnline(w: Phone) {
  const server = await w.rooms(schema, { at: w.at, disk: w.disk(), authorize: () => ({ write: true }) })
  const room = await w.wait(server.open('doc'))
  w.line.heal()
  return () => notesIn(room)
}

/** Leaves `new` in a spare, and returns the suspended holder. Its room has the `saved` notes. */
async function leaveSpare(w: Phone, ...saved: string[]): Promise<DocClient> {
  const holder = newClient(w)
  const room = await enter(w, holder)
  for (const note of saved) await w.add(room, note)
  await w.pass(1000)
  w.suspend(holder)
  const second = newClient(w)
  const other = await enter(w, second)
  expect([notesIn(other), await w.add(other, 'new')]).toEqual([saved.join(' '), 'ok'])
  w.leave(second)
  return holder
}

const recordCount = ({ storage }: Phone): number =>
  [storage, storage.beside('rooms:ann'), ...storage.spares()].reduce((sum, { records }) => sum + records.size, 0)

test(
  'a spare is listed as unsent, and sent in the background while the holder still sleeps',
  onPhone(async w => {
    const holder = await leaveSpare(w)
    const third = newClient(w)
    await w.pass(1000)
    expect(third.status().unsent).toMatchObject([{ path: 'docs', room: 'doc', count: 3 }])
    const onServer = await goOnline(w)
    await w.pass(10_000)
    expect([onServer(), third.status().unsent]).toEqual(['new', []])
    w.wake(holder)
    await w.pass(31_000)
    expect([onServer(), w.storage.spares(), [...w.storage.beside('rooms:ann').records.keys()]]).toEqual([
      'new',
      [],
      ['head', 'docs:doc'],
    ])
  }),
)

test(
  'a spare is listed in a form that release 0.3 counts as an unsent room, and erases',
  onPhone(async w => {
    await leaveSpare(w)
    const [key, record] = [...w.storage.beside('rooms:ann').records].at(-1)!
    expect(key).toMatch(/^~[\w-]{11}\/docs:doc$/)
    expect(JSON.parse(new TextDecoder().decode(record))).toMatchObject({ isOpen: true })
    expect(w.storage.spares()).toEqual([w.storage.spare(`rooms:ann:${key}`)])
  }),
)

test.each(['the woken holder', 'a later tab'])(
  '%s signs out only once the server has the changes of a spare',
  onPhone(async (w, which: string) => {
    const holder = await leaveSpare(w)
    if (which === 'a later tab') w.crash(holder)
    else w.wake(holder)
    const client = which === 'a later tab' ? newClient(w) : holder
    expect(await w.wait(client.signOut())).toMatchObject({ kind: 'failed' })
    const onServer = await goOnline(w)
    await w.pass(1000)
    expect([await w.wait(client.signOut()), onServer(), recordCount(w)]).toMatchObject([{ kind: 'ok' }, 'new', 0])
  }),
)

test(
  'a tab that saves to a spare takes part in a sign-out',
  slow,
  onPhone(async w => {
    const holder = await leaveSpare(w, 'old')
    const second = newClient(w)
    await enter(w, second)
    w.wake(holder)
    const onServer = await goOnline(w)
    await w.pass(5000)
    expect([await w.wait(holder.signOut()), onServer()]).toMatchObject([{ kind: 'ok' }, 'new old'])
    expect([second.status().isSignedOut, recordCount(w)]).toEqual([true, 0])
  }),
)

test.each([
  ['signOut', (client: DocClient) => client.signOut({ discard: true })],
  ['discard', (client: DocClient) => client.docs.discard('doc')],
])(
  'the work that %s discards does not return from a spare',
  onPhone(async (w, _: string, discard: (client: DocClient) => Promise<unknown>) => {
    w.crash(await leaveSpare(w, 'old'))
    expect(await w.wait(discard(newClient(w)))).toMatchObject({ kind: 'ok' })
    expect([w.storage.spares(), notesIn(await enter(w, newClient(w)))]).toEqual([[], ''])
  }),
)

test(
  'a spare that cannot be loaded is reported once, and keeps the user from signing out',
  onPhone(async w => {
    w.crash(await leaveSpare(w))
    const records = w.storage.spares()[0]!.records as Map<string, Uint8Array>
    for (const key of records.keys()) if (key.includes('/outbox/')) records.set(key, Uint8Array.of(1))
    await goOnline(w)
    const client = newClient(w)
    await w.pass(200_000)
    expect(w.errors.splice(0)).toMatchObject([{ code: 'damaged' }])
    expect(await w.wait(client.signOut())).toMatchObject({ kind: 'failed' })
    expect(await w.wait(client.signOut({ discard: true }))).toMatchObject({ kind: 'ok' })
    expect(recordCount(w)).toBe(0)
  }),
)

test.each([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  'a tab that is suspended %i ms after its start blocks no other, and the list stays right',
  slow,
  onPhone(async (w, ms: number) => {
    const first = newClient(w)
    await w.add(await enter(w, first), 'old')
    await w.close(first)
    const sleeping = newClient(w)
    void sleeping.docs.open('doc')
    await w.pass(ms)
    w.suspend(sleeping)
    const second = newClient(w)
    const room = await enter(w, second)
    expect([await w.add(room, 'new'), notesIn(room)]).toEqual(['ok', 'new old'])
    w.wake(sleeping)
    const onServer = await goOnline(w)
    await w.pass(10_000)
    expect([onServer(), sleeping.status().unsent, second.status().unsent]).toEqual(['new old', [], []])
    expect(await w.wait(second.signOut())).toMatchObject({ kind: 'ok' })
  }),
)

test(
  'a room fails with the cause while a write blocks the list, and opens afterwards',
  onPhone(async w => {
    await w.close(await enter(w, newClient(w)))
    const list = w.storage.beside('rooms:ann')
    list.blocker = w.process('blocker')
    await list.storage(list.blocker).open()
    const client = newClient(w)
    await expect(enter(w, client)).rejects.toThrow('Another tab blocks the storage')
    list.blocker.crash()
    expect(await w.add(await enter(w, client), 'new')).toBe('ok')
  }),
)

test(
  'a tab that has agreed to a sign-out works again if the tab that signs out is suspended, which then fails',
  onPhone(async w => {
    const onServer = await goOnline(w)
    const [first, second] = [newClient(w), newClient(w)]
    const room = await enter(w, second)
    await w.pass(1000)
    const outcome = first.signOut()
    const isPaused = (): boolean => {
      try {
        return !room.notes.change(() => {})
      } catch {
        return true
      }
    }
    expect(await w.until(isPaused)).toBe(true)
    w.suspend(first)
    await w.pass(100_000)
    w.line.cut()
    expect(await w.add(room, 'new')).toBe('ok')
    w.wake(first)
    expect(await w.wait(outcome)).toMatchObject({ kind: 'failed' })
    w.line.heal()
    await w.pass(1000)
    expect(onServer()).toBe('new')
  }),
)
