// An issue tracker whose rules read the room, on each guarantee.

import { causal, eventual, lwwMap, strong } from 'meldkit'
import { type Rejection, type RoomRules, rulesOf, type Store } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { onTestFinished } from 'vitest'
import type { ClassEdit } from '../../../src/store/store'

export const guarantees = ['eventual', 'causal', 'strong'] as const
type Guarantee = (typeof guarantees)[number]

const declarer = (of: Guarantee) =>
  ({ eventual, causal, strong: (type: never) => strong(type, { group: 'all' }) })[of] as unknown as typeof eventual

/** Children sort before their parents, and memberships last, so that no test passes by the order of the fields. */
export const schemaOf = (of: Guarantee = 'eventual', declare = declarer(of)) => ({
  attachments: declare(lwwMap<string>()),
  comments: declare(lwwMap<{ issue: string }>()),
  issues: declare(lwwMap<{ team: string; locked?: boolean }>()),
  teams: declare(lwwMap<readonly string[]>()),
})
export type Tracker = ReturnType<typeof schemaOf>
export type Rules = RoomRules<Tracker, string>
export type Recipe = (edit: ClassEdit<Tracker, 'eventual'>) => unknown

export const trackerRules = {
  attachments: { parent: { map: 'comments' } },
  comments: {
    parent: { map: 'issues', by: 'issue' },
    write: ({ after, value }) => !after || !value.issues.get(after.issue)?.locked || 'Locked',
  },
  issues: { readRows: ({ user, value }) => ({ where: { team: value.teams.get(user) ?? [] } }) },
} satisfies Rules

export const fill: Recipe = ({ attachments, comments, issues, teams }) => {
  for (const user of ['ann', 'bob']) teams.set(user, ['ENG'])
  issues.set('e', { team: 'ENG' })
  issues.set('h', { team: 'HR' })
  for (const issue of ['e', 'h', 'x']) {
    comments.set(`${issue}1`, { issue })
    attachments.set(`${issue}1`, 'file')
  }
}

export const keysIn = (...maps: ReadonlyMap<string, unknown>[]) =>
  maps.map(map => [...map.keys()].sort().join()).join(' | ')

/** Strong maps have no common transaction, so this changes one after the other. Resolves to the last outcome. */
async function changeStrong(store: Store<Tracker>, recipe: Recipe): Promise<unknown> {
  const names = ['teams', 'issues', 'comments', 'attachments'] as const
  const used = new Set<string>()
  const spies = Object.fromEntries(
    names.map(name => [name, { set: () => used.add(name), delete: () => used.add(name) }]),
  )
  recipe(spies as never)
  let outcome: unknown
  for (const name of names.filter(each => used.has(each)))
    outcome = await store[name].change((edit: unknown) => void recipe({ ...spies, [name]: edit } as never))
  return outcome
}

interface Setup {
  readonly schema?: object
  readonly fill?: Recipe
  readonly permissions?: object
}

export async function tracker(of: Guarantee, more: Rules = {}, setup: Setup = {}) {
  const schema = { ...schemaOf(of), ...setup.schema }
  const rules = rulesOf<Tracker, string>(schema, { ...trackerRules, ...more })
  const errors: string[] = []
  const rejections: Rejection[] = []
  const app = await testRooms(schema, {
    rules,
    authorize: ({ credentials: user }) => ({ user, write: true, strong: true, ...setup.permissions }),
    onError: error => void errors.push((error as Error).message),
  })
  onTestFinished(() => app.close())
  const client = (credentials: string) =>
    app.client('r', { credentials, rules, onRejected: each => void rejections.push(each) })
  const edit = (store: Store<Tracker>, recipe: Recipe) =>
    store.transaction(of as 'eventual', fields => void recipe(fields))

  /** Resolves to `ok`, or to the reason for the rejection. */
  async function change(store: Store<Tracker>, recipe: Recipe): Promise<string> {
    const outcome = (
      of === 'strong' ? changeStrong(store, recipe) : edit(store, recipe).reached('accepted')
    ) as Promise<{ reason?: string }>
    await app.advance('1s')
    return (await outcome).reason ?? 'ok'
  }

  /** Resolves to the keys of the issues, comments and attachments. */
  async function keys({ issues, comments, attachments }: Store<Tracker>): Promise<string> {
    const all = [issues, comments, attachments].map(map => (of === 'strong' ? Reflect.get(map, 'read')() : map))
    await app.advance('1s')
    return keysIn(...(await Promise.all(all)).map(({ value }) => value))
  }

  const room = await app.server.open('r')
  await change(room, setup.fill ?? fill)
  return { app, room, ann: await client('ann'), client, edit, change, keys, errors, rejections }
}
