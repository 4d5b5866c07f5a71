// Rules that read the room: their declaration, and servers with other schemas or only a part of the data.

import { causal, eventual, lwwMap, lwwRegister, mvMap, orMap, pnCounter, strong, struct, upcast } from 'meldkit'
import { evolve, removed, renamed } from 'meldkit/schema'
import { type FieldRules, open, type RowRules, rulesOf, type SchemaRules } from 'meldkit/store'
import { expect, expectTypeOf, test } from 'vitest'
import { profileOf } from '../../../src/rooms/cluster/notices'
import { planOf } from '../../../src/store/make-plan'
import { type Story, story } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'
import { naming } from '../../support/naming'
import type { OpenOptions } from '../../support/world/world'
import { fill, keysIn, schemaOf, type Tracker, trackerRules } from './tracker'

const schema = schemaOf()
const rules = rulesOf<Tracker, string>(schema, trackerRules)
const authorize: NonNullable<OpenOptions['authorize']> = (_, { name }) =>
  name.startsWith('server') || { user: name, write: true, forward: name === 'edge' }

const wide = {
  ...schema,
  likes: eventual(pnCounter()),
  drafts: eventual(mvMap<string>()),
  cards: eventual(orMap(struct({ issue: lwwRegister(''), rank: lwwRegister(0), on: struct({ id: lwwRegister('') }) }))),
  computed: eventual(upcast(lwwMap<string>(), rows => new Map(rows))),
  notes: causal(lwwMap<string>()),
  seats: strong(lwwMap<string>()),
  halls: strong(lwwMap<string>()),
}
const under = (map: string, more = {}) => ({ parent: { map, ...more } })

test.each([
  [{ issues: under('issues') }, 'cycle: issues, issues'],
  [{ cards: under('issues'), issues: under('teams'), teams: under('issues') }, 'cycle: cards, issues, teams, issues'],
  [{ issues: under('toString') }, 'no such field'],
  [{ issues: under('likes') }, 'likes cannot be the parent'],
  [{ issues: under('drafts') }, 'several values'],
  [{ drafts: under('issues') }, 'several values'],
  [{ drafts: { readRows: () => [] } }, 'several values'],
  [{ likes: { readRows: () => [] } }, 'likes cannot have'],
  [{ issues: under('computed') }, 'upcast computes'],
  [{ notes: under('issues') }, 'same guarantee'],
  [{ seats: under('halls') }, 'same group'],
  [{ cards: under('issues', { by: 'isue' }) }, 'no property "isue"'],
  [{ cards: under('issues', { by: undefined }) }, 'must look like'],
  [{ cards: under('issues', { key: 'issue' }) }, 'must look like'],
  [{ cards: { parent: 'issues' } }, 'must look like'],
  [{ cards: { readRows: {} } }, 'the function readRows'],
])('rulesOf refuses %j', (given, message) => {
  expect(() => rulesOf(wide, given as never)).toThrow(message)
})

test('a server refuses rules whose parent its schema lacks or declares differently', async () => {
  const options = { authorize, rules: rulesOf(schema, { comments: { parent: { map: 'issues' } } }) }
  const { comments } = schema
  await expect(open({ comments }, options)).rejects.toThrow('"issues"')
  await expect(open({ comments, issues: wide.notes }, options)).rejects.toThrow('does not commit')
})

test('the rules are typed from the schema, and earlier types still fit', () => {
  const check = () => [
    rulesOf(wide, { notes: ({ value }) => expectTypeOf<keyof typeof value>().toEqualTypeOf<'notes'>() }),
    rulesOf(wide, { seats: { write: ({ key, value }) => value.seats.get(key) === '' } }),
    // @ts-expect-error: another guarantee
    rulesOf(wide, { issues: { write: ({ value }) => value.notes.size > 0 } }),
    // @ts-expect-error: not a map
    rulesOf(wide, { issues: { parent: { map: 'likes' } } }),
    rulesOf(wide, { cards: { parent: { map: 'issues', by: 'on.id' } } }),
    // @ts-expect-error: not a string
    rulesOf(wide, { cards: { parent: { map: 'issues', by: 'rank' } } }),
    // @ts-expect-error: a team is a string
    rulesOf(wide, { issues: { readRows: () => ({ where: { team: 1 } }) } }),
    // @ts-expect-error: no limit
    rulesOf(wide, { issues: { readRows: () => ({ prefix: 'a', limit: 1 }) } }),
    (notes: RowRules<string, unknown>) => rulesOf(wide, { notes, cards: { parent: { map: 'issues', by: 'issue' } } }),
    <S extends object>(own: S, a: SchemaRules<S, 1>, b: FieldRules<S, 1>) => [rulesOf(own, a), rulesOf<S, 1>(own, b)],
  ]
  expectTypeOf(check).toBeFunction()
})

test('processes differ if their parent, readRows or canApply does', () => {
  const all = [
    under('issues'),
    under('teams'),
    under('issues', { by: 'issue' }),
    { readRows: () => [] },
    { readRows: () => ({}) },
  ].map(comments => ({ rules: rulesOf(schema, { comments } as never) }))
  const options = [...all, {}, { canApply: () => true }, { canApply: () => false }]
  expect(new Set(options.map(each => profileOf(each, planOf(schema), 0, '').code)).size).toBe(options.length)
})

async function filled(w: Story, options: OpenOptions = {}) {
  const server = await w.serve(schema, { authorize, rules, ...options })
  server.transaction('eventual', edit => void fill(edit))
  await w.pass(1000)
  return server
}

async function join(w: Story) {
  const ann = await w.open(schema, { replica: 'ann', peers: [w.at.line()] })
  await w.pass(2000)
  const comment = (issue: string) => w.reached(ann.comments.change(rows => rows.set(`${issue}2`, { issue })))
  return { ann, comment, keys: () => keysIn(ann.issues.value, ann.comments.value) }
}

test(
  'rules use the names after a migration',
  slow,
  story(true, async w => {
    const disk = w.disk()
    await w.close(await filled(w, { disk }))
    const next = evolve(schema, { tickets: renamed('issues'), staff: renamed('teams'), notes: renamed('comments') })
    const rules = rulesOf<typeof next, string>(next, {
      attachments: { parent: { map: 'notes' } },
      notes: { parent: { map: 'tickets', by: 'issue' }, write: ({ value }) => value.staff.has('bob') },
      tickets: { readRows: ({ user, value }) => ({ where: { team: value.staff.get(user) ?? [] } }) },
    })
    await w.serve(next, { disk, authorize, rules })
    const { ann, comment, keys } = await join(w)
    expect([await comment('e'), await comment('h'), keys()]).toEqual(['ok', 'failed', 'e | e1,e2'])
    ann.teams.change(teams => teams.delete('bob'))
    expect(await comment('e')).toBe('failed')
  }),
)

test.each([
  ['lacks the maps', { teams: schema.teams }, {}],
  ['has removed the parent and its rule', evolve(schema, { issues: removed() }), { comments: trackerRules.comments }],
])('a server that %s keeps the rows private', (_, older, kept) =>
  story(true, async w => {
    const disk = w.disk()
    await w.close(await filled(w, { disk }))
    await w.serve(older as Tracker, { disk, authorize, rules: rulesOf<Tracker, string>(schema, kept), onError() {} })
    expect((await join(w)).keys()).toBe(' | ')
  })(),
)

test.each([
  [[], 'e | e1,e2', 'ok', []],
  [['teams'], ' | ', 'failed', [naming('issues', 'teams', 'not hold')]],
  [['issues', 'comments'], 'e | e1,e2', 'ok', []],
])('an edge with onDemand %j serves only what it can check', slow, (onDemand, rows, verdict, causes) =>
  story(true, async w => {
    const central = w.address()
    const errors: string[] = []
    await filled(w, { peers: [central] })
    const onError = (error: unknown) => void errors.push(String(error))
    await w.open(schema, { replica: 'edge', peers: [w.at, central.line()], authorize, rules, onDemand, onError })
    const { ann, comment, keys } = await join(w)
    expect([await comment('e'), await comment('h'), keys()]).toEqual([verdict, 'failed', rows])
    expect(errors).toEqual(causes.map(cause => expect.stringMatching(cause)))
    expect(await w.reached(ann.issues.change(issues => issues.set('x', { team: 'ENG' })))).toBe('failed')
  })(),
)

test(
  'two members decide about joined changes one by one, and need each other only to reject',
  slow,
  story(true, async w => {
    const members = ['server', 'server2']
    const between = w.at.line()
    await filled(w, { members })
    const second = await w.serve(schema, { replica: 'server2', members, authorize, rules, peers: [between] })
    const { ann, comment } = await join(w)
    between.cut()
    ann.teams.change(teams => teams.set('ann', ['ENG', 'HR']))
    expect(await comment('h')).toBe('ok')
    between.heal()
    ann.teams.change(teams => teams.delete('ann'))
    expect(await comment('e')).toBe('failed')
    await w.pass(2000)
    expect(keysIn(second.comments.value)).toBe('e1,h1,h2,x1')
  }),
)
