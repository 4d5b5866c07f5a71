// The code of docs/row-rules.md: teams as data, and comments that follow their issue.

// #region rules
import { eventual, groupBy, lwwMap } from 'meldkit'
import { rulesOf } from 'meldkit/store'

type Membership = { user: string; team: string }

const schema = {
  memberships: eventual(lwwMap<Membership>()),
  issues: eventual(lwwMap<{ team: string; owner: string; isLocked?: boolean }>()),
  comments: eventual(lwwMap<{ issue: string; text: string }>()),
}

const byUser = groupBy((row: Membership) => row.user)
const teamsOf = (user: string, all: ReadonlyMap<string, Membership>) =>
  Array.from(byUser(all).get(user)?.values() ?? [], row => row.team)

const rules = rulesOf<typeof schema, { id: string }>(schema, {
  memberships: {
    readRows: ({ user }) => ({ where: { user: user.id } }),
    write: () => 'Only the server changes teams',
  },
  issues: {
    readRows: ({ user, value }) => [
      { where: { team: teamsOf(user.id, value.memberships) } },
      { where: { owner: user.id } },
    ],
    write: ({ user, after, value }) =>
      !after || teamsOf(user.id, value.memberships).includes(after.team) || 'Not your team',
  },
  comments: {
    parent: { map: 'issues', by: 'issue' },
    write: ({ after, value }) => !after || !value.issues.get(after.issue)?.isLocked || 'The issue is locked',
  },
})

// #endregion

import { testRooms } from 'meldkit/testing'

const app = await testRooms(schema, { rules, authorize: ({ credentials: id }) => ({ write: true, user: { id } }) })
const room = await app.server.open('acme')
room.issues.change(issues => issues.set('i1', { team: 'web', owner: 'bob' }))
room.comments.change(comments => comments.set('c1', { issue: 'i1', text: 'On it' }))

const ann = await app.client('acme', { user: 'ann', credentials: 'ann' })
ann.comments.value.size // => 0

room.memberships.change(rows => rows.set('web/ann', { user: 'ann', team: 'web' }))
await app.settle()
ann.comments.value.size // => 1

await app.close()
