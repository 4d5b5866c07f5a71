// An edge server that its own server trusts must never take a row that it has not loaded for a new one.

import { causal, eventual, lwwMap } from 'meldkit'
import { type RoomRules, rulesOf, type Store } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import * as ruledMaps from '../../../src/protocol/outbox/common/ruled-maps'
import { type Story, story } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'
import type { OpenOptions } from '../../support/world/world'

const schemaOf = (declare = eventual) => ({
  notes: declare(lwwMap<{ owner: string }>()),
  folders: declare(lwwMap<string>()),
  logs: declare(lwwMap<string>()),
})
type Notes = ReturnType<typeof schemaOf>

const kinds = {
  read: { read: ({ user, row }) => row.owner === user },
  write: { write: ({ user, before }) => !before || before.owner === user },
  readRows: { readRows: ({ user }) => ({ where: { owner: user } }) },
  parent: { parent: { map: 'folders', by: 'owner' } },
} satisfies Record<string, RoomRules<Notes, string>['notes']>
type Kind = keyof typeof kinds

const onDemand = ['notes', 'folders', 'logs']
const authorize: NonNullable<OpenOptions['authorize']> = (_, { name }) =>
  name === 'server' || { user: name, write: true, forward: name.startsWith('edge') }
const write = (store: Store<Notes>, key: string) => store.notes.change(notes => notes.set(key, { owner: 'ann' }))

function fill({ notes, folders, logs }: Store<Notes>): void {
  folders.change(rows => rows.set('ann', ''))
  notes.change(rows => rows.set('bobs', { owner: 'bob' }))
  notes.change(rows => rows.set('anns', { owner: 'ann' }))
  logs.change(rows => rows.set('first', ''))
}

async function site(w: Story, kind: Kind = 'read', { schema = schemaOf(), prepare = fill } = {}) {
  const rules = rulesOf<Notes, string>(schema, { notes: kinds[kind] })
  const central = w.address()
  const line = central.line()
  const server = await w.serve(schema, { authorize, rules, peers: [central] })
  prepare(server)
  const unruled = { replica: 'edge', members: ['server'], authorize, onDemand, disk: w.disk(), peers: [w.at, line] }
  return {
    server,
    line,
    edge: (options: OpenOptions = { rules }) => w.open(schema, { ...unruled, ...options }),
    rules,
    client: () => w.open(schema, { replica: 'ann', members: ['server'], onDemand, peers: [w.at.line()] }),
    owners: () => ['bobs', 'new'].map(key => server.notes.value.get(key)?.owner),
  }
}

describe.each(Object.keys(kinds) as Kind[])('an edge with onDemand and the rule %s', slow, kind => {
  test.each([
    ['eventual', eventual],
    ['causal', causal as never],
  ])(
    'protects the rows of other users, and accepts the rest (%s)',
    story(true, async (w, _: string, declare: typeof eventual) => {
      const { edge, client, owners } = await site(w, kind, { schema: schemaOf(declare) })
      const { logs } = await edge()
      const ann = await client()
      await w.pass(2000)
      const verdicts = []
      for (const key of ['bobs', 'anns', 'new']) verdicts.push(await w.reached(write(ann, key), 'majority'))
      expect([verdicts, owners(), logs.value.size]).toEqual([['failed', 'ok', 'ok'], ['bob', 'ann'], 0])
    }),
  )

  test.each(['a new storage', 'no rows', 'some rows'])(
    'leaves writes pending if it starts with %s and without its server',
    story(true, async (w, start: string) => {
      const { edge, client, line, owners } = await site(w, kind)
      if (start !== 'a new storage') {
        const earlier = await edge({})
        if (start === 'some rows') earlier.notes.rows({ keys: ['anns'] }).subscribe(() => {})
        await w.pass(2000)
        await w.close(earlier)
      }
      line.cut()
      const first = await edge()
      const ann = await client()
      expect(await w.reached(ann.logs.change(logs => logs.set('second', '')))).toBe('ok')
      const receipts = [write(ann, 'bobs'), write(ann, 'new')] as const
      expect(await w.reached(receipts[0])).toBe('unknown')
      w.crash(first)
      await edge()
      await w.pass(2000)
      line.capacity = { up: 2000, down: 2000, hiddenBytes: 0 }
      line.heal()
      expect([await w.reached(receipts[0]), await w.reached(receipts[1], 'majority')]).toEqual(['failed', 'ok'])
      expect(owners()).toEqual(['bob', 'ann'])
      // With only some parents, each start has hidden the children and reported that.
      const reports = kind === 'parent' && start !== 'a new storage' ? 2 : 0
      expect(w.errors.splice(0).map(String)).toEqual(Array(reports).fill(expect.stringMatching('notes need folders')))
    }),
  )
})

test.each([
  ['waits', 'bob'],
  ['mutant: does not wait', 'ann'],
])(
  'an edge whose first download breaks %s',
  slow,
  story(true, async (w, name: string, owner: string) => {
    if (name !== 'waits') onTestFinished(vi.spyOn(ruledMaps, 'lacksRuledMaps').mockReturnValue(false).mockRestore)
    const { server, edge, client, line, owners } = await site(w)
    server.notes.change(notes => notes.set('long', { owner: Array.from({ length: 20_000 }, (_, i) => i * i).join() }))
    line.capacity = { up: 10_000, down: 10_000, hiddenBytes: 0 }
    await edge()
    await w.pass(1000)
    line.cut()
    const ann = await client()
    write(ann, 'bobs')
    for (let i = 0; i < 1500; i++) write(ann, `n${i}`)
    write(ann, 'new')
    await w.pass(5000)
    line.capacity = undefined
    line.heal()
    await w.pass(5000)
    expect([owners(), server.notes.value.size]).toEqual([[owner, 'ann'], 1504])
  }),
)

test.each([
  ['no data', () => {}, false],
  ['only rows that the edge does not load', ({ logs }) => void logs.change(rows => rows.set('first', '')), false],
  ['ruled rows', fill, true],
] satisfies [string, typeof fill, boolean][])(
  'an edge accepts new rows offline once it has synced with a server that has %s',
  slow,
  story(true, async (w, _: string, prepare: typeof fill, restarts: boolean) => {
    const { server, edge, client, line } = await site(w, 'read', { prepare: () => {} })
    const first = await edge()
    await w.pass(2000)
    prepare(server)
    line.cut()
    line.heal()
    await w.pass(2000)
    line.cut()
    if (restarts) await w.close(first).then(() => edge())
    expect(await w.reached(write(await client(), 'new'))).toBe('ok')
  }),
)

test.each([
  ['bobs', ['bob', undefined]],
  ['new', ['bob', 'ann']],
])(
  'an import of the row %s waits for the rows too',
  slow,
  story(true, async (w, key: string, expected: unknown) => {
    const { edge, line, owners, rules } = await site(w, 'write')
    line.cut()
    await edge({ rules, onDemand: ['notes'] })
    await w.pass(1000)
    const source = await w.open(schemaOf(), { replica: 'old', members: ['old'] })
    write(source, key)
    const ann = await w.open(schemaOf(), { replica: 'ann', peers: [w.at.line()] })
    ann.import(source.export())
    await w.pass(40_000)
    line.heal()
    await w.pass(10_000)
    expect(owners()).toEqual(expected)
  }),
)

test.each([
  ['loads on demand', false],
  ['has yet to load them', true],
])(
  'an edge gets all ruled rows through an edge that %s',
  slow,
  story(true, async (w, _: string, isNew: boolean) => {
    const { edge, client, line, owners, rules } = await site(w)
    const between = w.address()
    if (isNew) line.cut()
    await edge({ replica: 'edge above', disk: w.disk(), peers: [between, line], ...(isNew && { rules }) })
    await w.pass(2000)
    line.cut()
    await edge({ rules, peers: [w.at, between.line()] })
    const ann = await client()
    for (const key of ['bobs', 'new']) write(ann, key)
    await w.pass(5000)
    line.heal()
    await w.pass(5000)
    expect(owners()).toEqual(['bob', 'ann'])
  }),
)

test(
  'a server that hides rows from an edge protects them itself',
  story(true, async w => {
    const { edge, client, owners, rules } = await site(w, 'readRows')
    await edge({ rules, replica: 'untrusted' })
    const ann = await client()
    await w.pass(2000)
    for (const key of ['bobs', 'new']) write(ann, key)
    await w.pass(5000)
    expect(owners()).toEqual(['bob', 'ann'])
  }),
)
