// `readRows`, `parent` and `value`: who reads a row, and who may write it.

import { eventual, groupBy, lwwRegister, orMap, pnCounter, strong, struct } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import * as rights from '../../../src/protocol/selection/rights'
import { slow } from '../../support/depth'
import { withThresholds } from '../../support/thresholds'
import { fill, guarantees, type Recipe, type Rules, tracker, trackerRules } from './tracker'

const hidden = /no permission to change this row/
const noParent = /parent of this row/
const orphans = /still name its key/
const ok = /^ok$/

describe.each(guarantees)('%s maps', of => {
  test('rows and their descendants follow a membership', slow, async () => {
    const { room, ann, change, keys, errors } = await tracker(of)
    expect(await keys(ann)).toBe('e | e1 | e1')
    await change(room, ({ teams }) => teams.set('ann', ['HR']))
    expect(await keys(ann)).toBe('h | h1 | h1')
    await change(room, ({ issues }) => issues.delete('h'))
    expect([await keys(ann), errors]).toEqual([' |  | ', []])
  })

  test('the children of a public map follow it, and their keys stay taken', slow, async () => {
    const { room, ann, change, keys } = await tracker(of, { issues: {} })
    await change(room, ({ issues }) => issues.delete('h'))
    expect(await keys(ann)).toBe('e | e1 | e1')
    expect(await change(ann, ({ issues }) => issues.set('h', { team: 'ENG' }))).toMatch(orphans)
  })

  test('read, readRows and parent must all agree, for reading and for writing', slow, async () => {
    const comments: Rules['comments'] = {
      ...trackerRules.comments,
      read: ({ key }) => key !== 'e2',
      readRows: () => [{ prefix: 'e' }, { keys: ['h1'] }],
    }
    const { room, ann, change, keys } = await tracker(of, { comments })
    await change(room, edit => ['e2', 'z'].map(key => edit.comments.set(key, { issue: 'e' })))
    expect(await keys(ann)).toBe('e | e1 | e1')
    for (const key of ['e2', 'z', 'h1'])
      expect(await change(ann, edit => edit.comments.set(key, { issue: 'e' }))).toMatch(hidden)
  })

  test('each write gets its verdict', slow, async () => {
    const { ann, change, errors } = await tracker(of)
    const eng = { team: 'ENG' }
    const on = (issue: string) => ({ issue })
    const steps: [string, Recipe, RegExp][] = [
      ['a hidden row', e => e.issues.set('h', eng), hidden],
      ['an orphan', e => e.comments.set('x1', on('e')), hidden],
      ['a hidden grandchild', e => e.attachments.set('h1', ''), hidden],
      ['a hidden parent', e => e.comments.set('c', on('h')), noParent],
      ['an absent parent', e => e.comments.set('c', on('none')), noParent],
      ['no parent', e => e.comments.set('c', {} as never), noParent],
      ['several parents', e => e.comments.set('c', [on('e'), on('h')] as never), noParent],
      ['a move to a hidden parent', e => e.comments.set('e1', on('h')), noParent],
      ['a readable parent', e => e.comments.set('e3', on('e')), ok],
      ['a deleted child', e => e.comments.delete('e3'), ok],
      ['a key with orphans', e => e.issues.set('x', eng), orphans],
    ]
    const transactions: typeof steps = [
      ['a membership with its use', e => [e.teams.set('ann', ['HR']), e.comments.set('c', on('h'))], noParent],
      ['a parent that it reveals', e => [e.issues.set('h', eng), e.comments.set('h1', on('h'))], hidden],
      ['a parent that it deletes', e => [e.issues.delete('e'), e.comments.set('c', on('e'))], noParent],
      ['a new family', e => [e.issues.set('n', eng), e.comments.set('n1', on('n')), e.attachments.set('n1', '')], ok],
      ['a lock with a comment', e => [e.issues.set('n', { ...eng, locked: true }), e.comments.set('n2', on('n'))], ok],
      ['an unlock with a comment', e => [e.issues.set('n', eng), e.comments.set('c', on('n'))], /Locked/],
      ['a deleted family', e => [e.issues.delete('n'), e.comments.delete('n1'), e.comments.delete('n2')], ok],
      ['its key again', e => e.issues.set('n', eng), ok],
      ['an orphan with the same key', e => e.comments.set('n1', on('n')), orphans],
      ['a handover with a comment', e => [e.issues.set('e', { team: 'HR' }), e.comments.set('e2', on('e'))], ok],
    ]
    if (of !== 'strong') steps.push(...transactions)
    for (const [name, recipe, verdict] of steps) expect(await change(ann, recipe), name).toMatch(verdict)
    expect(errors).toEqual([])
  })

  test('the key of a parent can be a nested property', slow, async () => {
    const { ann, change, keys } = await tracker(of, {
      comments: { parent: { map: 'issues', by: 'on.issue' as never } },
    })
    for (const issue of 'eh') await change(ann, ({ comments }) => comments.set(`${issue}2`, { on: { issue } } as never))
    expect(await keys(ann)).toBe('e | e2 | ')
  })

  test('a rule for a whole field has value too, and a client leaves it to the server', slow, async () => {
    const { ann, change } = await tracker(of, { teams: ({ value }) => `${value.issues.size} of ${Object.keys(value)}` })
    expect(await change(ann, ({ teams }) => teams.delete('bob'))).toMatch('2 of attachments,comments,issues,teams')
  })

  test('readRows runs only when its input changes, and its views visit only changed rows', slow, async () => {
    const calls = { rule: 0, view: 0 }
    const byUser = groupBy((_: readonly string[], user: string) => (++calls.view ? user : ''))
    const comments: Rules['comments'] = {
      ...trackerRules.comments,
      readRows: ({ user, value }) => (++calls.rule && byUser(value.teams).has(user) ? {} : []),
    }
    const { room, ann, change, keys } = await tracker(of, { comments })
    await keys(ann)
    Object.assign(calls, { rule: 0, view: 0 })
    await change(room, ({ issues }) => issues.set('h', { team: 'ENG' }))
    expect([await keys(ann), calls.rule]).toEqual(['e,h | e1,h1 | e1,h1', 0])
    await change(room, ({ teams }) => teams.set('eve', []))
    await keys(ann)
    expect(calls).toEqual({ rule: 1, view: 1 })
  })

  test('a parent that the permissions hide hides its children', slow, async () => {
    const { ann, app, errors } = await tracker(of, {}, { permissions: { read: ['comments'] } })
    const read = of === 'strong' ? Reflect.get(ann.comments, 'read')() : ann.comments
    await app.advance('1s')
    expect([(await read).value.size, errors]).toEqual([0, [expect.stringMatching(/comments need issues, which a/)]])
  })

  test('a write rule that reads another guarantee or group rejects, with one error', slow, async () => {
    const write = ({ value }: { value: object }) => Reflect.get(value, 'other') === 0
    const { ann, change, errors } = await tracker(of, { teams: write }, { schema: { other: strong(pnCounter()) } })
    for (const key of 'ab') expect(await change(ann, ({ teams }) => teams.set(key, []))).toMatch('A rule has failed')
    expect(errors).toEqual([expect.stringMatching(/teams need other, which does not commit/)])
  })

  test('creating parents does not scan the children each time', slow, async () => {
    const many: Recipe = e => [fill(e), Array.from({ length: 1500 }, (_, i) => e.comments.set(`m${i}`, { issue: 'h' }))]
    const { ann, change } = await tracker(of, {}, { fill: many })
    const create = (key: string) => change(ann, ({ issues }) => issues.set(key, { team: 'ENG' }))
    for (const key of 'abc') await create(key)
    const tested = vi.spyOn(rights, 'parentKeyOf')
    onTestFinished(() => tested.mockRestore())
    expect([await create('d'), await create('x')]).toEqual(['ok', expect.stringMatching(orphans)])
    // The one orphan is tested when the change arrives, and when it is sent again.
    expect(tested).toHaveBeenCalledTimes(2)
  })
})

test('a written row needs a readable parent, and a new parent needs a key without orphans', slow, async () => {
  const { ann, change, keys } = await tracker('eventual')
  const steps: [Recipe, RegExp][] = [
    [e => e.issues.set('h', { team: 'ENG' }), hidden],
    [e => e.comments.set('c', { issue: 'h' }), noParent],
    [e => e.comments.set('c', {} as never), noParent],
    [e => [e.issues.delete('e'), e.comments.set('c', { issue: 'e' })], noParent],
    [e => ['n', 'x'].map(key => e.issues.set(key, { team: 'ENG' })), orphans],
    [e => [e.issues.set('n', { team: 'ENG' }), e.comments.set('n1', { issue: 'n' })], ok],
    [e => [e.issues.set('e', { team: 'HR' }), e.comments.set('e2', { issue: 'e' })], ok],
  ]
  for (const [recipe, verdict] of steps) expect(await change(ann, recipe), `${recipe}`).toMatch(verdict)
  expect(await keys(ann)).toBe('n | n1 | ')
})

function caught(read: () => unknown): object {
  try {
    read()
  } catch {}
  return {}
}

test.each<[string, (value: { other: unknown }) => unknown, RegExp]>([
  ['throws', () => JSON.parse('{'), /JSON/],
  ['returns nothing', () => undefined, /readRows of issues: expected a filter/],
  ['returns true', () => true, /expected a filter/],
  ['has an undefined value', () => [{}, { where: { team: undefined } }], /where.team must be/],
  ['has an undefined where', () => ({ where: undefined }), /where needs a value/],
  ['forgets where', () => ({ team: 'ENG' }), /a filter has only/],
  ['has a limit', () => ({ limit: 1 }), /cannot have limit/],
  ['sorts', () => [{ sortBy: 'team' }], /cannot have sortBy/],
  ['is asynchronous', () => Promise.reject(new Error('late')), /returned a promise/],
  ['catches the error of another guarantee', value => caught(() => value.other), /issues need other/],
])('a readRows that %s hides everything, with one error', slow, async (_, rule, message) => {
  const issues = { readRows: ({ value }: { value: object }) => rule(value as never) as never }
  const w = await tracker('eventual', { issues }, { schema: { other: strong(pnCounter()) } })
  expect(await w.keys(await w.client('bob'))).toBe(' |  | ')
  expect(await w.change(w.ann, edit => edit.issues.set('e', { team: 'ENG' }))).toMatch(hidden)
  expect(w.errors).toEqual([expect.stringMatching(message)])
})

describe('records', () => {
  const issue = struct({ team: lwwRegister('ENG'), title: lwwRegister('') })
  const comment = struct({ issue: lwwRegister('e'), title: lwwRegister('') })
  const kept = { onConflict: 'delete' } as const
  const at = (map: object, key: string) => Reflect.get(map, 'at')(key)
  const records = (ofIssues?: typeof kept, ofComments = ofIssues, more: Rules = {}) =>
    tracker('eventual', more, {
      schema: { issues: eventual(orMap(issue, ofIssues)), comments: eventual(orMap(comment, ofComments)) },
      fill({ teams, issues, comments }) {
        teams.set('ann', ['ENG'])
        for (const [key, team] of Object.entries({ e: 'ENG', h: 'HR' })) at(issues, key).team.set(team)
        for (const key of 'ehx') at(comments, `${key}1`).issue.set(key)
      },
    })

  test.each([
    ['a parent with onConflict', kept, false],
    ['a family with onConflict', kept, true],
    ['a family without onConflict', undefined, true],
  ])('undo restores %s', slow, async (_, options, isFamily) => {
    const { app, ann, change, keys, rejections } = await records(options)
    const { undo } = undoOf(ann, ['issues', 'comments'], { groupMs: 0 })
    await change(ann, ({ issues, comments }) => [issues.delete('e'), isFamily && comments.delete('e1')])
    expect(await keys(ann)).toBe(' |  | ')
    await app.advance('1m')
    undo()
    expect([await keys(ann), rejections]).toEqual(['e | e1 | ', []])
  })

  test('a hidden deleted parent is not restored, and a key with orphans is not created as deleted', async () => {
    const { room, ann, change } = await records(kept)
    await change(room, ({ issues }) => issues.delete('h'))
    expect(await change(ann, ({ issues }) => at(issues, 'h').team.set('ENG'))).toMatch(hidden)
    expect(await change(ann, ({ issues }) => [at(issues, 'x').team.set('ENG'), issues.delete('x')])).toMatch(orphans)
  })

  test('a deleted child that keeps its content is an orphan', async () => {
    const { room, ann, change } = await records(undefined, kept)
    await change(room, ({ issues, comments }) => [issues.delete('h'), comments.delete('h1')])
    expect(await change(ann, ({ issues }) => at(issues, 'h').team.set('ENG'))).toMatch(orphans)
  })

  test('a late edit of a deleted row leaves no remnant', async () => {
    const { app, room, ann, edit, change, keys, rejections } = await records()
    await app.offline(ann)
    edit(ann, ({ issues }) => at(issues, 'e').title.set('late'))
    edit(ann, ({ comments }) => at(comments, 'e1').title.set('late'))
    await change(room, ({ issues, comments }) => [issues.delete('e'), comments.delete('e1')])
    await app.online(ann)
    expect(await keys(room)).toBe('h | h1,x1 | ')
    expect(rejections.map(({ reason }) => reason)).toEqual(Array(2).fill(expect.stringMatching(/deleted and edited/)))
  })

  test('a late edit of a cleared row does not join that of another user, who could then read it', slow, async () => {
    const { app, room, ann, client, edit, change, rejections } = await withThresholds({ compactDots: 1 }, () =>
      records(kept),
    )
    await change(room, ({ teams }) => [teams.set('ann', ['ENG', 'ANN']), teams.set('bob', ['ENG'])])
    const bob = await client('bob')
    for (const store of [ann, bob]) await app.offline(store)
    edit(ann, ({ issues }) => at(issues, 'e').team.set('ANN'))
    edit(bob, ({ issues }) => at(issues, 'e').title.set('secret'))
    await change(room, ({ issues, comments }) => [issues.delete('e'), comments.delete('e1')])
    await app.advance('40d')
    for (const store of [ann, bob]) await app.online(store).then(() => app.advance('1s'))
    expect(room.issues.value.has('e')).toBe(false)
    expect(rejections).toMatchObject([{ reason: expect.stringMatching(hidden), data: ['issues'] }])
  })

  test('the defaults of a remnant match no filter and name no parent', slow, async () => {
    const { app, room, ann, edit, change, keys } = await records()
    const copy = await app.server.open('copy')
    copy.import(room.export())
    edit(copy, ({ issues, comments }) => [at(issues, 'h').title.set('pay'), at(comments, 'h1').title.set('pay')])
    await change(room, ({ issues, comments }) => [issues.delete('h'), comments.delete('h1')])
    room.import(copy.export())
    expect([room.issues.value.get('h')?.team, room.comments.value.get('h1')?.issue]).toEqual(['ENG', 'e'])
    expect(await keys(ann)).toBe('e | e1 | ')
    expect(await change(ann, ({ issues }) => at(issues, 'h').team.set('ENG'))).toMatch(hidden)
  })

  test('the default of a property that a validator hides matches no filter', async () => {
    const validate = (value: unknown) => (value === 'HR' ? { issues: [{ message: 'Closed' }] } : { value })
    const team = lwwRegister('ENG', { schema: { '~standard': { version: 1, vendor: 'test', validate } } } as never)
    const issues = eventual(orMap(struct({ team, title: lwwRegister('') })))
    const schema = { issues, comments: eventual(orMap(comment)) }
    const { room, ann, keys } = await tracker('eventual', {}, { schema, fill: ({ teams }) => teams.set('bob', []) })
    room.import((await records()).room.export())
    expect([room.issues.value.get('h')?.team, await keys(ann)]).toEqual(['ENG', 'e | e1 | '])
  })

  test('a property that the rows lack matches nothing, and is reported', async () => {
    const { ann, keys, errors } = await records(kept, kept, {
      issues: { readRows: () => ({ where: { locked: false } }) },
    })
    expect([await keys(ann), errors]).toEqual([' |  | ', [expect.stringMatching(/tests "locked"/)]])
  })
})
