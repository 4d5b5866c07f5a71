// Rules see dropped and replaced properties at any depth, in old rows, in `value`, and after a migration.

import {
  eventual,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  mvMap,
  orMap,
  register,
  strong,
  struct,
  toPlain,
  tree,
} from 'meldkit'
import { evolve, inside, mapped, renamed } from 'meldkit/schema'
import { rulesOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { describe, expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { type AnyEdit, type Story, story } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'
import type { OpenOptions } from '../../support/world/world'

type Recipe = (edit: AnyEdit) => unknown
/** Returns a schema. `checked` gives the options of a type: a validator on the server, and none on the clients. */
type Fields = (checked: (schema: z.ZodType) => AnyEdit) => AnyEdit

const Level = z.enum(['public', 'private']).catch('public')
const Post = z.object({ title: z.string(), level: Level })
const post = { title: 'Hello', level: 'public' }
const large = { ...post, extra: 'x'.repeat(1000) }
const sizeOf = (value: unknown) =>
  JSON.stringify(toPlain(value) ?? null, (_, each) => (each instanceof Map ? [...each] : each)).length
const keysOf = (rows: ReadonlyMap<string, unknown>) => [...rows.keys()].sort().join()

/** Starts a server whose storage has what `fill` wrote, without validators and rules. */
async function stage(w: Story, fields: Fields, rules: AnyEdit, fill: Record<string, Recipe> = {}, more?: OpenOptions) {
  const [plain, schema, disk] = [fields(() => undefined), fields(schema => ({ schema })), w.disk()]
  async function write(handle: AnyEdit, recipe: Recipe): Promise<string> {
    const result = handle.change
      ? handle.change((edit: AnyEdit) => void recipe(edit))
      : recipe({ set: (value: unknown) => handle.update(() => value) })
    const outcome: AnyEdit = await w.wait(result.reached?.('accepted', { deadline: '10s' }) ?? result)
    await w.pass(500)
    return outcome.reason ?? outcome.kind
  }
  const earlier: AnyEdit = await w.serve(plain, { disk })
  for (const [name, recipe] of Object.entries(fill)) expect(await write(earlier[name], recipe)).toBe('ok')
  await w.close(earlier)
  const server: AnyEdit = await w.serve(schema, {
    disk,
    authorize: (_, { credentials: user }) => ({ user, write: true, strong: true }),
    rules: rulesOf(schema, rules),
    ...more,
  })
  const ann: AnyEdit = await w.open(plain, { credentials: 'ann', members: ['server'], peers: [w.at.line()] })
  await w.pass(500)
  const keys = async (handle: AnyEdit) => keysOf((handle.read ? await w.wait<AnyEdit>(handle.read()) : handle).value)
  return { server, ann, write, keys }
}

describe.each([
  ['eventual', eventual as AnyEdit],
  ['strong', (type: AnyEdit) => strong(type, { group: 'all' })],
])('%s data', (_, declare) => {
  const containers: [string, (child: AnyEdit) => AnyEdit, add: (edit: AnyEdit, key: string) => AnyEdit][] = [
    ['a struct', child => child, edit => edit],
    ['an orMap', orMap, (edit, key) => edit.at(key)],
    ['a list', list, edit => edit.push()],
    ['a movableList', movableList, edit => edit.push()],
    ['a tree', tree, edit => edit.at(edit.create(null))],
  ]
  test.each(containers)('a rule sees a dropped property inside %s', slow, (_, container, add) =>
    story(true, async w => {
      const fields: Fields = checked => ({
        posts: declare(container(struct({ body: lwwRegister<unknown>(null, checked(Post)) }))),
      })
      const { ann, write } = await stage(w, fields, { posts: ({ after }: AnyEdit) => sizeOf(after) < 900 || 'Large' })
      const put = (key: string, value: object) => write(ann.posts, edit => add(edit, key).body.set(value))
      expect(await put('a', { ...post, extra: 1 })).toBe('ok')
      expect(await put('b', large)).toContain('Large')
    })(),
  )

  const posts: Fields = checked => ({ posts: declare(lwwMap(checked(Post))) })
  const isSmall = (row: unknown) => sizeOf(row) < 200
  const allSmall = (rows: AnyEdit) => [...rows.values()].every(isSmall)
  test.each<[string, AnyEdit, OpenOptions]>([
    ['a write rule', { posts: { write: ({ after }: AnyEdit) => isSmall(after) } }, {}],
    ['a field rule', { posts: ({ after }: AnyEdit) => allSmall(after) }, {}],
    ['canApply', {}, { canApply: ({ value }) => allSmall(value.posts) }],
  ])('old rows that break %s stay, block no other row, and can be replaced', slow, (_, rules, more) =>
    story(true, async w => {
      const fill = { posts: (rows: AnyEdit) => ['a', 'b', 'c'].map(key => rows.set(key, large)) }
      const { ann, write, keys } = await stage(w, posts, rules, fill, more)
      expect(await write(ann.posts, rows => rows.set('new', post))).toBe('ok')
      expect(await write(ann.posts, rows => rows.set('a', post))).toBe('ok')
      expect(await write(ann.posts, rows => rows.delete('b'))).toBe('ok')
      expect(await write(ann.posts, rows => rows.set('c', { ...large, title: 'New' }))).not.toBe('ok')
      expect(await keys(ann.posts)).toBe('a,c,new')
    })(),
  )

  test(
    'small steps cannot pass a limit on the whole field',
    story(true, async w => {
      const { ann, write } = await stage(w, posts, { posts: ({ after }: AnyEdit) => sizeOf(after) < 2500 || 'Full' })
      const answers: string[] = []
      for (const key of 'abc') answers.push(await write(ann.posts, rows => rows.set(key, large)))
      expect(answers).toEqual(['ok', 'ok', expect.stringContaining('Full')])
    }),
  )

  test.each<[string, AnyEdit]>([
    ['write', { write: ({ before }: AnyEdit) => !before || before.level === 'public' }],
    ['read', { read: ({ row }: AnyEdit) => row.level === 'public' }],
    ['readRows', { readRows: () => ({ where: { level: 'public' } }) }],
  ])('a fallback does not let a stranger overwrite a row under %s', slow, (_, rule) =>
    story(true, async w => {
      const fill = { posts: (rows: AnyEdit) => rows.set('a', { ...post, level: 'team' }) }
      const { server, ann, write } = await stage(w, posts, { posts: rule }, fill)
      expect(await write(ann.posts, rows => rows.set('a', post))).toMatch(/forbids|no permission/)
      expect(await write(server.posts, rows => rows.set('a', post))).toBe('ok')
      expect(await write(ann.posts, rows => rows.delete('a'))).toBe('ok')
    })(),
  )

  test(
    'a fallback names no parent',
    story(true, async w => {
      const Comment = z.object({ post: z.string().catch('inbox') })
      const fields: Fields = checked => ({ posts: declare(lwwMap()), comments: declare(lwwMap(checked(Comment))) })
      const fill = {
        posts: (rows: AnyEdit) => rows.set('inbox', 1),
        comments: (rows: AnyEdit) => [rows.set('absent', { extra: 1 }), rows.set('replaced', { post: { id: 7 } })],
      }
      const { ann, write, keys } = await stage(w, fields, { comments: { parent: { map: 'posts', by: 'post' } } }, fill)
      expect(await keys(ann.comments)).toBe('absent')
      expect(await write(ann.comments, rows => rows.set('new', { post: 7 }))).toContain('parent')
    }),
  )

  const Role = z.enum(['member', 'admin']).catch('member')
  test.each<[string, (options: AnyEdit) => AnyEdit, (role: string) => Recipe, (roles: AnyEdit) => string]>([
    ['a map', lwwMap, role => edit => edit.set('ann', role), roles => roles.get('ann')],
    ['a register', options => register('member', options), role => edit => edit.set(role), role => role],
  ])('a fallback in %s of value grants nothing', (_, typeOf, give, roleIn) =>
    story(true, async w => {
      const fields: Fields = checked => ({ roles: declare(typeOf(checked(Role))), posts: declare(lwwMap()) })
      const rules = {
        posts: {
          readRows: ({ value }: AnyEdit) => [{ keys: ['all'] }, { where: { to: ['any', roleIn(value.roles)] } }],
          write: ({ value }: AnyEdit) => roleIn(value.roles) === 'member' || 'Members only',
        },
      }
      const posts = (rows: AnyEdit) => ['all', 'any', 'member', 'banned'].map(to => rows.set(to, { to }))
      const { ann, write, keys } = await stage(w, fields, rules, { roles: give('member'), posts })
      expect(await keys(ann.posts)).toBe('all,any,member')
      expect(await write(ann.roles, give('banned'))).toBe('ok')
      expect(await keys(ann.posts)).toBe('all,any')
      expect(await write(ann.posts, rows => rows.set('new', {}))).toContain('Members only')
      await write(ann.roles, give('member'))
      expect(await keys(ann.posts)).toBe('all,any,member')
    })(),
  )
})

test(
  'a read rule sees each value of an mvMap as stored',
  story(true, async w => {
    const read = ({ row }: AnyEdit) => row.every((level: string) => level === 'public')
    const fill = { posts: (rows: AnyEdit) => ['public', 'team'].map(level => rows.set(level, level)) }
    const { ann, keys } = await stage(
      w,
      checked => ({ posts: eventual(mvMap(checked(Level))) }),
      { posts: { read } },
      fill,
    )
    expect(await keys(ann.posts)).toBe('public')
  }),
)

test(
  'a rule sees a replaced value through migrations',
  story(true, async w => {
    const fields: Fields = checked =>
      evolve(
        { old: eventual(orMap(struct({ level: lwwRegister<string>('private', checked(Level)) }))) },
        {
          posts: inside('old', {
            access: mapped('level', { to: (level: string) => ({ level }), back: ({ level }: AnyEdit) => level }),
          }),
        },
      )
    const read = ({ row }: AnyEdit) => row.access.level === 'public'
    const write = ({ after }: AnyEdit) => after.access.level !== 'secret' || 'No secrets'
    const fill = { posts: (rows: AnyEdit) => ['public', 'team'].map(level => rows.at(level).access.set({ level })) }
    const staged = await stage(w, fields, { posts: { read, write } }, fill)
    const { posts } = staged.ann
    expect(await staged.keys(posts)).toBe('public')
    expect(await staged.write(posts, rows => rows.at('new').access.set({ level: 'secret' }))).toContain('No secrets')
  }),
)

describe.each([
  ['eventual', eventual as AnyEdit],
  ['strong', strong],
])('after a property of %s rows is renamed', (_, declare) => {
  const Issue = struct({ assignee: lwwRegister(''), size: lwwRegister(0, { schema: z.number().max(10) }) })
  const renaming = { issues: (inside as AnyEdit)('issues', { owner: renamed('assignee') }) }

  test.each([
    ['owner', 'a', []],
    ['assignee', '', [expect.stringContaining('"assignee"')]],
  ])('readRows by %s selects [%s], and only the old name is reported', async (name, keys, expected) => {
    const schema: AnyEdit = evolve({ issues: declare(orMap(Issue)) }, renaming)
    const errors: string[] = []
    const app = await testRooms(schema, {
      rules: rulesOf(schema, { issues: { readRows: () => ({ where: { [name]: 'ann' } }) } } as AnyEdit),
      authorize: () => ({ user: 'ann' }),
      onError: error => void errors.push((error as Error).message),
    })
    onTestFinished(() => app.close())
    const room: AnyEdit = await app.server.open('r')
    room.issues.change((rows: AnyEdit) => void rows.at('a').owner.set('ann'))
    await app.advance('1s')
    const { issues }: AnyEdit = await app.client('r')
    const reading = issues.read?.() ?? issues
    await app.advance('1s')
    expect([keysOf((await reading).value), errors]).toEqual([keys, expected])
  })

  test(
    'it still decides about a row in which the validator hides another one',
    story(true, async w => {
      const fields: Fields = checked => {
        const row = struct({ assignee: lwwRegister(''), size: lwwRegister<number>(0, checked(z.number().max(10))) })
        return evolve({ issues: declare(orMap(row)) }, renaming)
      }
      const rules = { read: ({ row }: AnyEdit) => row.owner === 'ann', readRows: () => ({ where: { owner: 'ann' } }) }
      const fill = { issues: (rows: AnyEdit) => [rows.at('a').owner.set('ann'), rows.at('a').size.set(11)] }
      const { ann, keys } = await stage(w, fields, { issues: rules }, fill)
      expect(await keys(ann.issues)).toBe('a')
    }),
  )
})
