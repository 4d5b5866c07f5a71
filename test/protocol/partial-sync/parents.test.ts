// Two tabs that meet without a server show no child whose parent one of them knows to be removed.

import { eventual, lwwMap } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { inWorld, type OpenOptions, type World } from '../../support/world/world'
import { browserIn } from '../outbox/tabs/browser'

const schema = {
  issues: eventual(lwwMap<{ owner: string; isOpen: boolean }>()),
  comments: eventual(lwwMap<{ on: { issue: string } }>()),
  files: eventual(lwwMap<string>()),
}
type Tab = Store<typeof schema>
type Edit = (room: Pick<Tab, 'issues'>) => unknown

const rulesFor = (isPublic: boolean) =>
  rulesOf(schema, {
    ...(!isPublic && { issues: { read: ({ row, user }) => row.owner === (user as { id: string }).id } }),
    comments: { parent: { map: 'issues', by: 'on.issue' } },
    files: { parent: { map: 'comments' } },
  })

const deleted: Edit = ({ issues }) => issues.change(rows => rows.delete('a'))
const hidden: Edit = ({ issues }) => issues.change(rows => rows.set('a', { owner: 'bob', isOpen: true }))
const closed: Edit = ({ issues }) => issues.change(rows => rows.set('a', { owner: 'ann', isOpen: false }))

const keysIn = ({ issues, comments, files }: Tab): string =>
  [issues, comments, files].map(({ value }) => [...value.keys()].sort()).join(' | ')

interface Meeting {
  readonly edit: Edit
  readonly isPublic?: boolean
  /** True if the tabs load only the open issues. */
  readonly hasFilter?: boolean
}

/** Only the old tab has loaded children, and only the new one has seen an edit of their parent. */
async function meet(world: World, { edit, isPublic = false, hasFilter }: Meeting) {
  const { room, at, tab } = await browserIn(world, schema, { rules: rulesFor(isPublic) })
  for (const key of 'ab') {
    room.issues.change(rows => rows.set(key, { owner: 'ann', isOpen: true }))
    room.comments.change(rows => rows.set(`${key}1`, { on: { issue: key } }))
    room.files.change(rows => rows.set(`${key}1`, 'file'))
  }
  const [channel, line] = [world.channel(), at.line()]
  const onDemand = ['comments', 'files', ...(hasFilter ? ['issues'] : [])]
  async function open(options: OpenOptions): Promise<Tab> {
    const store = await tab({ onDemand, keepRows: '1d', ...options })
    if (hasFilter) store.issues.rows({ where: { isOpen: true } }).subscribe(() => {})
    return store
  }
  const disk = world.disk()
  const first = await open({ disk, peers: [line] })
  for (const field of [first.comments, first.files]) field.rows({ prefix: '' }).subscribe(() => {})
  await world.pass(1000)
  const before = keysIn(first)
  await world.close(first)
  edit(room)
  const young = await open({ disk: world.disk(), peers: [channel, line] })
  await world.pass(1000)
  line.cut()
  const old = await open({ disk, peers: [channel, line] })
  await world.pass(5000)
  return { before, old, young }
}

describe('tabs that meet offline', () => {
  test.each<[string, Meeting, string]>([
    ['drop the descendants of a deleted row', { edit: deleted }, 'b | b1 | b1'],
    ['drop the descendants of a hidden row', { edit: hidden }, 'b | b1 | b1'],
    ['drop the descendants of a deleted row of a public map', { edit: deleted, isPublic: true }, 'b | b1 | b1'],
    [
      'keep the descendants of a row that has only left a filter',
      { edit: closed, hasFilter: true },
      'b | a1,b1 | a1,b1',
    ],
  ])('%s', slow, (_, meeting, keys) =>
    inWorld({}, async world => {
      const { before, old, young } = await meet(world, meeting)
      expect([before, keysIn(old), keysIn(young), world.errors]).toEqual(['a,b | a1,b1 | a1,b1', keys, keys, []])
    }),
  )

  test('keep a new child, although only the old tab has loaded all parents', () =>
    inWorld({}, async world => {
      const { room, at, tab } = await browserIn(world, schema, { rules: rulesFor(false) })
      function addIssue(key: string): void {
        room.issues.change(rows => rows.set(key, { owner: 'ann', isOpen: true }))
        room.comments.change(rows => rows.set(`${key}1`, { on: { issue: key } }))
      }
      const [channel, line, disk] = [world.channel(), at.line(), world.disk()]
      const options = { onDemand: ['issues', 'comments'], keepRows: '1d' as const, peers: [channel, line] }
      addIssue('a')
      const first = await tab({ ...options, disk })
      first.issues.rows({ prefix: '' }).subscribe(() => {})
      await world.pass(1000)
      await world.close(first)
      addIssue('b')
      const young = await tab({ ...options, disk: world.disk() })
      young.comments.rows({ prefix: '' }).subscribe(() => {})
      await world.pass(1000)
      line.cut()
      const old = await tab({ ...options, disk })
      await world.pass(5000)
      expect([old, young].map(keysIn)).toEqual(['a | a1,b1 | ', 'a | a1,b1 | '])
    }))
})
