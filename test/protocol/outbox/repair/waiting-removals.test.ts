// A client removes content that its server has lost. No repair may undo that removal without a report.
// @module-tag slow

import { addWinsSet, eventual, lwwRegister, mvRegister, removeWinsSet } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import type { Peer } from '../../../support/world/network'
import type { OpenOptions } from '../../../support/world/world'
import { type AnyEdit, type Story, story, variants } from '../stories'

describe.each(variants)('%s', (_, of, schema, hasRoles) => {
  /**
   * Ann and Eve are offline, and have the lost content. Eve may restore only the total. Bob has removed that content.
   */
  async function withWaitingRemoval(w: Story, field: 'tags' | 'note') {
    const roles: Record<string, true | string[]> = { ann: true, bob: true, eve: ['total'] }
    const authorize = (_: unknown, { credentials }: { credentials?: unknown }) => ({
      write: roles[credentials as string] ?? true,
    })
    const serve = (options: OpenOptions = {}) => w.serve(schema, { authorize, ...options })
    const lost = await serve()
    const [toAnn, toBob, toEve, tabs] = [w.at.line(), w.at.line(), w.at.line(), w.channel()]
    const join = (credentials: string, ...peers: Peer[]) => w.open(schema, { credentials, peers })
    const [ann, bob, eve] = [await join('ann', toAnn), await join('bob', toBob, tabs), await join('eve', toEve)]
    ann.tags.change(tags => tags.add('x'))
    ann.note.change(note => void note.insert(0, 'axb'))
    ann.total.change(total => total.increment())
    await w.pass(2000)
    for (const line of [toAnn, toBob, toEve]) line.cut()
    await w.close(lost)
    const removal =
      field === 'tags' ? bob.tags.change(tags => tags.delete('x')) : bob.note.change(note => void note.delete(1, 1))

    // The server refuses the repair of a reader. Its disk is too slow for the rejection of the removal.
    roles.bob = []
    const slow = w.disk()
    const crashing = await serve({ disk: slow })
    slow.delayMs = 60_000
    toBob.heal()
    await w.pass(10_000)
    w.crash(crashing)
    roles.bob = true
    const server = await serve()
    await w.pass(10_000)
    expect(await w.reached(removal)).toBe('ok')
    return { server, serve, join, ann, bob, eve, toAnn, toBob, toEve, tabs, removal }
  }

  async function heal(w: Story, ...lines: { heal: () => void }[]): Promise<void> {
    for (const line of lines) {
      line.heal()
      await w.pass(40_000)
    }
  }

  test.each(['tags', 'note'] as const)(
    'lost content of %s stays removed if a partial repair comes between its removal and a whole one',
    story(hasRoles, async (w, field: 'tags' | 'note') => {
      const { server, ann, bob, eve, toAnn, toEve } = await withWaitingRemoval(w, field)
      await heal(w, toEve)
      expect(server.total.value).toBe(field === 'tags' ? 0 : 1)
      await heal(w, toAnn)
      for (const { tags, note, total } of [server, ann, bob, eve])
        expect([tags.value.size, note.value, total.value]).toEqual(field === 'tags' ? [0, 'axb', 1] : [1, 'ab', 1])
    }),
  )

  test.each([
    ['tags', 'its author'],
    ['tags', 'a tab without a server'],
    ['tags', 'the offline neighbor of a tab'],
    ['note', 'its author'],
    ['note', 'a tab without a server'],
  ] as const)(
    'a lost removal in %s that %s offers after a partial repair is restored, or its receipt is unknown',
    { tags: ['slow'] },
    story(hasRoles, async (w, field: 'tags' | 'note', sender: string) => {
      const { ann, bob, eve, toAnn, toBob, toEve, tabs, removal, ...first } = await withWaitingRemoval(w, field)
      const tab = await w.open(schema, { name: 'tab', credentials: 'bob', peers: [tabs] })
      await w.pass(2000)
      tabs.cut('tab')
      toBob.cut()
      if (sender !== 'its author') await w.close(bob)
      await w.close(first.server)
      const server = await first.serve()
      await heal(w, toEve)
      const line = sender === 'its author' ? toBob : w.at.line()
      const online = sender === 'its author' ? bob : await first.join('bob', line, tabs)
      const toTab = { heal: () => tabs.heal('tab') }
      if (sender === 'the offline neighbor of a tab') {
        await w.pass(2000)
        line.cut()
        await heal(w, toTab)
      }
      await heal(w, line, toTab, toAnn)
      for (const { tags, note, total } of [server, ann, online, tab, eve])
        expect([tags.value.size, note.value, total.value]).toEqual([1, field === 'tags' ? 'axb' : 'ab', 1])
      const holder = sender === 'its author' ? bob : tab
      expect(await w.reached(holder.receipt(removal.operation!))).toBe(field === 'tags' ? 'unknown' : 'ok')
    }),
  )

  test(
    'members report a removal that their join forgets, and all replicas converge',
    story(hasRoles, async w => {
      const errors: unknown[] = []
      const fields: Record<string, string[]> = { bob: ['tags'], eve: ['total'] }
      const authorize = (_: unknown, { name }: { name: string }) => !fields[name] || { write: fields[name] }
      const options = { members: ['a', 'b'], authorize, onError: (error: unknown) => errors.push(error) }
      const atB = w.address()
      const [between, toAnn, toEve, bobToA, bobToB] = [w.at.line(), w.at.line(), w.at.line(), w.at.line(), atB.line()]
      const lost = await w.serve(schema, { ...options, replica: 'a' })
      const ann = await w.open(schema, { replica: 'ann', peers: [toAnn] })
      const eve = await w.open(schema, { replica: 'eve', peers: [toEve] })
      const bob = await w.open(schema, { replica: 'bob', peers: [bobToA, bobToB] })
      lost.transaction(of, ({ tags, total }) => [tags.add('x'), total.increment()])
      await w.pass(2000)
      for (const line of [toAnn, toEve, bobToA, bobToB]) line.cut()
      w.crash(lost)
      const a = await w.serve(schema, { ...options, replica: 'a' })
      const b = await w.serve(schema, { ...options, replica: 'b', peers: [atB, between] })
      await w.pass(2000)

      // Only `a` learns that the tags are missing. So `b` accepts their removal.
      between.latencyMs = 500
      toEve.heal()
      expect(await w.until(() => a.total.value === 1)).toBe(true)
      between.cut()
      const removal = bob.tags.change(tags => tags.delete('x'))
      await heal(w, bobToB)
      expect(await w.reached(removal)).toBe('ok')
      await heal(w, between, toAnn)
      expect(errors.map(String)).toContainEqual(expect.stringContaining('removed value may return'))
      const shown = [a, b, ann, bob, eve].map(({ tags, total }) => [total.value, ...tags.value])
      expect(shown).toEqual(Array(5).fill([1, 'x']))
    }),
  )
})

const add = (set: AnyEdit) => set.add('x')
const remove = (set: AnyEdit) => set.delete('x')
const writes = ['lost', 'rejected', 'last'].map(value => (register: AnyEdit) => register.set(value))

test.each([
  ['the removal of an element', addWinsSet(), [add, add, remove], 'failed', ['x']],
  ['adding it again', addWinsSet(), [add, remove, add], 'ok', ['x']],
  ['adding what a lost removal would hide', removeWinsSet(), [remove, add, add], 'failed', []],
  ['a write beside which the lost one would show', mvRegister(), writes, 'failed', ['lost']],
  ['a write that wins by its stamp', lwwRegister(''), writes, 'ok', 'last'],
])(
  'after a rejected change has replaced a lost value, %s keeps its effect or is rejected',
  story(
    true,
    async (w, _: string, type: AnyEdit, [lost, rejected, last]: AnyEdit[], outcome: string, value: unknown) => {
      const schema = { field: eventual(type) }
      const [disk, toAnn, toBob] = [w.disk(), w.at.line(), w.at.line()]
      const crashing: AnyEdit = await w.serve(schema, { disk })
      const ann: AnyEdit = await w.open(schema, { replica: 'ann', peers: [toAnn] })
      await w.open(schema, { peers: [toBob] })
      await w.pass(1000)
      disk.delayMs = 5000
      crashing.field.change(lost)
      await w.pass(100)
      for (const line of [toAnn, toBob]) line.cut()
      w.crash(crashing)
      ann.field.change(rejected)
      const receipt = ann.field.change(last)
      disk.delayMs = 2
      // The rule refuses only Ann's repair, which causes a warning.
      const rules = rulesOf(schema, { field: () => w.warnings.length > 0 || 'Not now' })
      const server: AnyEdit = await w.serve(schema, { disk, rules })
      toAnn.heal()
      expect(await w.reached(receipt)).toBe(outcome)
      toBob.heal()
      await w.pass(5000)
      for (const { field } of [server, ann])
        expect(typeof value === 'string' ? field.value : [...field.value]).toEqual(value)
    },
  ),
)
