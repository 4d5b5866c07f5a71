// An issue tracker with each guarantee, for the tests of the handles that `rows` returns.

import { causal, eventual, lwwMap, strong } from 'meldkit'
import type { Store } from 'meldkit/store'
import type { WithRows } from '../../src/protocol/partial-sync/state'
import { contextBehind } from '../../src/runtime/context'
import { browserIn } from '../protocol/outbox/tabs/browser'
import type { OpenOptions, World } from '../support/world/world'

export const guarantees = ['eventual', 'causal', 'strong'] as const
export type Guarantee = (typeof guarantees)[number]

type Issue = { created: number; status: string; labels?: string[] }
type Comment = { issue: string; on: { issue: string }; at: number }

/** Each guarantee has the type of the eventual one. */
function schemaOf(parents: Guarantee, children: Guarantee) {
  const all = { eventual, causal, strong } as unknown as Record<Guarantee, typeof eventual>
  return {
    issues: all[parents](lwwMap<Issue>()),
    descriptions: all[children](lwwMap<string>()),
    comments: all[children](lwwMap<Comment>()),
  }
}

export type Tracker = Store<ReturnType<typeof schemaOf>>

export const nothing = (): void => {}

export const newest = ({ issues }: Tracker, limit = 3) =>
  issues.rows({ where: { status: 'open' }, sortBy: 'created', descending: true, limit })

/** Returns the ids of the filters that a store uses or keeps on a map. */
export const filtersOn = (store: Tracker, field: string): string[] =>
  [...contextBehind(store)!.state<WithRows>().rows.own.values()].flatMap(({ filter }) =>
    filter.field === field ? filter.id : [],
  )

/** Starts a server with the open issues `i0` to `i9`. Each has a description, and a comment such as `c0`. */
export async function trackerIn(world: World, parents: Guarantee, children = parents) {
  const browser = await browserIn(world, schemaOf(parents, children))
  const { issues, descriptions, comments } = browser.room
  const done = (change: unknown) => world.wait(Promise.resolve(change))
  async function add(i: number, more?: Partial<Issue>): Promise<void> {
    const issue = `i${i}`
    await done(descriptions.change(edit => edit.set(issue, `<text ${i}>`)))
    await done(comments.change(edit => edit.set(`c${i}`, { issue, on: { issue }, at: i })))
    await done(issues.change(edit => edit.set(issue, { created: i, status: 'open', ...more })))
    await world.pass(300)
  }
  for (let i = 0; i < 10; i++) await add(i)
  return {
    ...browser,
    add,
    tab: (options?: OpenOptions): Promise<Tracker> =>
      browser.tab({ onDemand: ['issues', 'descriptions', 'comments'], ...options }),
    /** Subscribes and waits for the rows. Resolves to an unsubscribe function. */
    async show(...handles: { subscribe(listener: () => void): () => void }[]): Promise<() => void> {
      const ends = handles.map(handle => handle.subscribe(nothing))
      await world.pass(500)
      return () => ends.forEach(end => end())
    },
  }
}
