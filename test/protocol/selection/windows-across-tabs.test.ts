// Two tabs have loaded other filters at other versions, and then meet without a server.
// @module-tag slow

import { eventual, lwwMap } from 'meldkit'
import type { WindowQuery } from 'meldkit/store'
import { expect, test } from 'vitest'
import { story } from '../outbox/stories'

type Issue = { rank: number; isOpen: boolean }

const schema = { issues: eventual(lwwMap<Issue>()) }
const firstThree = { sortBy: 'rank', limit: 3 } as const
const open = { where: { isOpen: true } }

interface Meeting {
  readonly title: string
  /** The filters of the tab that misses the changes, and of the other one. */
  readonly filters: readonly WindowQuery<Issue>[]
  readonly changes: Readonly<Record<string, Issue | undefined>>
  readonly offline: string
  readonly online: string
}

const meetings: readonly Meeting[] = [
  {
    title: 'a window is incomplete once a newer tab has removed one of its rows',
    filters: [firstThree, open],
    changes: { b: { rank: 1, isOpen: false } },
    offline: 'incomplete',
    online: 'a,b,c of 5',
  },
  {
    title: 'a window is incomplete once a newer tab has moved a row into it',
    filters: [firstThree, open],
    changes: { e: { rank: -1, isOpen: true } },
    offline: 'incomplete',
    online: 'e,a,b of 5',
  },
  {
    title: 'a window is counted again if a newer tab has all rows',
    filters: [firstThree, {}],
    changes: { e: { rank: -1, isOpen: true } },
    offline: 'e,a,b of 5',
    online: 'e,a,b of 5',
  },
  {
    title: 'a window stays complete if a newer tab leaves its order as it is',
    filters: [firstThree, open],
    changes: { e: { rank: 9, isOpen: true } },
    offline: 'a,b,c of 5',
    online: 'a,b,c of 5',
  },
  {
    title: 'a total does not count the deleted rows of an older tab',
    filters: [open, firstThree],
    changes: { e: undefined },
    offline: 'a,b,c of 4',
    online: 'a,b,c of 4',
  },
]

for (const { title, filters, changes, offline, online } of meetings)
  test(
    title,
    story(true, async w => {
      const server = await w.serve(schema, { authorize: () => ({ write: true }) })
      for (const [rank, key] of [...'abcde'].entries())
        server.issues.change(all => all.set(key, { rank, isOpen: true }))
      const channel = w.channel()
      channel.cut('older')
      async function tab(name: string, filter: WindowQuery<Issue>) {
        const line = w.at.line()
        const { issues } = await w.open(schema, { name, onDemand: ['issues'], peers: [channel, line] })
        issues.rows(filter).subscribe(() => {})
        await w.pass(1000)
        line.cut()
        return { line, list: issues.rows(firstThree) }
      }
      const older = await tab('older', filters[0]!)
      for (const [key, row] of Object.entries(changes))
        server.issues.change(all => (row ? all.set(key, row) : all.delete(key)))
      const newer = await tab('newer', filters[1]!)
      const shown = () =>
        [older, newer].map(({ list: { value } }) =>
          value.isComplete ? `${value.keys} of ${value.total}` : 'incomplete',
        )
      channel.heal('older')
      await w.pass(3000)
      expect(shown()).toEqual([offline, offline])
      newer.line.heal()
      await w.pass(3000)
      expect(shown()).toEqual([online, online])
    }),
  )
