// Changes that arrive together, or return after a data loss, under rules that read the room.

import { beforeEach, describe, expect, test, vi } from 'vitest'
import { below, random } from '../../../bench/shared/random'
import * as contentChecks from '../../../src/store/guards/content-checks'
import { slow } from '../../support/depth'
import { type Recipe, type Rules, tracker, trackerRules } from './tracker'

beforeEach(() => {
  vi.spyOn(console, 'warn').mockImplementation(() => {})
  return () => vi.restoreAllMocks()
})

/** Uploads random changes at once. Returns the accepted comments, and those that a plain model accepts. */
async function upload(of: 'eventual' | 'causal', seed: number) {
  const { app, room, ann, edit } = await tracker(of)
  const next = random(seed)
  const model = { isMember: true, locked: false, comments: [] as string[] }
  await app.offline(ann)
  for (let step = 10; step < 50; step++) {
    const kind = below(next, 4)
    const flag = below(next, 3) > 0
    if (kind === 0) {
      edit(ann, ({ teams }) => teams.set('ann', flag ? ['ENG'] : []))
      model.isMember = flag
    } else if (kind === 1) {
      edit(ann, ({ issues }) => issues.set('e', { team: 'ENG', locked: !flag }))
      if (model.isMember) model.locked = !flag
    } else {
      edit(ann, ({ comments }) => comments.set(`c${step}`, { issue: 'e' }))
      if (model.isMember && !model.locked) model.comments.push(`c${step}`)
    }
  }
  await app.online(ann)
  await app.advance('5s')
  return [[...room.comments.value.keys()].filter(key => key.startsWith('c')).sort(), model.comments]
}

test.each(['eventual', 'causal'] as const)('joined %s changes get the verdicts of single ones', slow, async of => {
  for (const seed of [1, 2, 3]) {
    const [accepted, expected] = await upload(of, seed)
    expect(accepted).toEqual(expected)
  }
})

test('a server that checks a join as one change is caught', slow, async () => {
  const { ruleProblem } = contentChecks
  vi.spyOn(contentChecks, 'ruleProblem').mockImplementation((change, guard) =>
    ruleProblem({ ...change, checking: undefined }, guard),
  )
  const [accepted, expected] = await upload('eventual', 1)
  expect(accepted).not.toEqual(expected)
})

test('a long upload calls a rule a few times per change, and reports no error of a join', slow, async () => {
  let calls = 0
  const comments: Rules['comments'] = {
    ...trackerRules.comments,
    write: ({ after, value }) => ++calls > 0 && !value.issues.get(after!.issue)!.locked,
  }
  const { app, room, ann, edit, errors, rejections } = await tracker('eventual', { comments })
  await app.offline(ann)
  for (let i = 0; i < 200; i++) {
    edit(ann, ({ issues }) => issues.set(`i${i}`, { team: 'ENG', locked: i % 50 === 0 }))
    edit(ann, ({ comments }) => comments.set(`c${i}`, { issue: `i${i}` }))
  }
  await app.online(ann)
  await app.advance('5s')
  expect([room.comments.value.size, rejections.length, errors]).toEqual([199, 4, []])
  expect(calls).toBeLessThan(600)
})

describe('after a restored backup', () => {
  const addIssue: Recipe = ({ issues }) => issues.set('n', { team: 'ENG' })
  const addComment: Recipe = ({ comments }) => comments.set('n1', { issue: 'n' })
  const onlyBob = ({ user }: { user: string }) => user === 'bob' || 'Only Bob'
  const byBob: Rules = { issues: { ...trackerRules.issues, write: onlyBob } }

  async function losing(rules: Rules = {}) {
    const w = await tracker('eventual', rules)
    await w.room.close()
    const backup = await w.app.server.backup('r')
    return {
      ...w,
      async restore() {
        await w.app.advance('5s')
        await w.app.server.restore('r', backup)
        await w.app.advance('10s')
      },
      stored: async () => w.keys(await w.app.server.open('r')),
    }
  }

  test('a family returns, although its issue was locked last', async () => {
    const { ann, change, restore, stored, rejections, errors } = await losing()
    await change(ann, edit => [addIssue(edit), addComment(edit), edit.attachments.set('n1', '')])
    await change(ann, ({ issues }) => issues.set('n', { team: 'ENG', locked: true }))
    await restore()
    expect([await stored(), rejections, errors]).toEqual(['e,h,n | e1,h1,n1,x1 | e1,h1,n1,x1', [], []])
  })

  test('rows that allow each other return in their order', slow, async () => {
    const teams: Rules['teams'] = { read: () => true, write: ({ after, value }) => value.teams.has(after![0]!) }
    const { ann, edit, restore, rejections } = await losing({ teams })
    for (let i = 0; i < 40; i++) edit(ann, ({ teams }) => teams.set(`u${i}`, [i === 0 ? 'ann' : `u${i - 1}`]))
    await restore()
    expect([ann.teams.value.size, ann.status().server.pending, rejections]).toEqual([42, 0, []])
  })

  test('returned rows cannot pass a quota together', slow, async () => {
    const issues: Rules['issues'] = { ...trackerRules.issues, write: ({ value }) => value.issues.size < 4 || 'Full' }
    const { app, ann, change, restore, stored, rejections } = await losing({ issues })
    for (const key of 'ab') await change(ann, edit => edit.issues.set(key, { team: 'ENG' }))
    await app.advance('5s')
    await app.offline(ann)
    await restore()
    await change(await app.server.open('r'), addIssue)
    await app.online(ann)
    await app.advance('1m')
    expect(await stored()).toMatch(/^a,e,h,n /)
    expect(rejections.map(({ rows }) => [...rows!.keys()])).toEqual([['b']])
  })

  test.each<[string, Rules]>([
    ['rows', {}],
    ['other whole field', { issues: {} }],
  ])('a whole field returns after the %s that its rule reads', slow, async (_, more) => {
    const { app, ann, change, restore, rejections } = await losing({
      ...more,
      attachments: ({ value }) => value.issues.has('n'),
    })
    await change(ann, addIssue)
    await change(ann, ({ attachments }) => attachments.set('logo', ''))
    await restore()
    expect([(await app.server.open('r')).attachments.value.has('logo'), rejections]).toEqual([true, []])
  })

  test.each(['confirmed', 'pending'])(
    'a %s child waits for the client that may return its parent',
    slow,
    async state => {
      const { app, ann, client, edit, change, restore, stored, rejections } = await losing(byBob)
      const bob = await client('bob')
      await change(bob, addIssue)
      await app.offline(state === 'pending' ? undefined : bob)
      edit(ann, addComment)
      await restore()
      await app.online(ann)
      await app.advance('5s')
      await app.online(bob)
      await app.advance('5s')
      expect([await stored(), rejections]).toEqual(['e,h,n | e1,h1,n1,x1 | e1,h1,x1', []])
      expect(await change(ann, addComment)).toBe('ok')
    },
  )

  test.each([true, false])('a row waits for a hidden membership (it returns: %s)', slow, async returns => {
    const w = await losing({ teams: { read: ({ user }) => user === 'bob' } })
    const bob = await w.client('bob')
    await w.change(bob, ({ teams }) => teams.set('ann', ['HR']))
    await w.change(w.ann, ({ comments }) => comments.set('h2', { issue: 'h' }))
    await w.app.offline(bob)
    await w.restore()
    if (returns) await w.app.online(bob)
    await w.app.advance('30s')
    const reported = w.rejections.flatMap(({ rows }) => [...rows!.keys()])
    expect([await w.keys(w.ann), reported]).toEqual(returns ? ['h | h1,h2 | h1', []] : ['e | e1 | e1', ['h2']])
  })
})
