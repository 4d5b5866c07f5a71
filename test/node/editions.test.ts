import fc from 'fast-check'
import {
  type AnyCrdt,
  addWinsSet,
  change,
  type Delta,
  diff,
  encode,
  gCounter,
  lwwRegister,
  merge,
  openStruct,
  orMap,
  pnCounter,
  type Replica,
  replica,
  resettableCounter,
  text,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { adopted, finishedWriters, part, restored, summed, translated } from '../../src/node/rebase/edition-versions'
import { editionOf } from '../../src/node/replicated/edition'
import { deltaOf } from '../../src/replica/replica'
import { summaryWriter } from './support/old-server'

const Page = openStruct({
  visits: pnCounter(),
  likes: gCounter(),
  turns: resettableCounter(),
  title: lwwRegister(''),
  tags: addWinsSet<number>(),
  cart: orMap(pnCounter()),
  note: text(),
})
type Any = Replica<AnyCrdt>
// biome-ignore lint/suspicious/noExplicitAny: recipes of all fields
type Edits = any

const edits: readonly ((page: Edits, n: number) => void)[] = [
  (page, n) => page.visits.increment(n + 1),
  (page, n) => page.visits.decrement(n),
  page => [page.visits.increment(), page.visits.decrement()],
  (page, n) => page.likes.increment(n),
  (page, n) => page.turns.increment(n),
  page => page.turns.reset(),
  (page, n) => page.title.set(`${n}`),
  (page, n) => page.tags.add(n),
  (page, n) => page.tags.remove(n),
  (page, n) => page.cart.at(`${n}`).increment(),
  (page, n) => page.cart.delete(`${n}`),
  (page, n) => page.note.insert(0, `${n}`),
  page => page.note.length > 0 && page.note.delete(0, 1),
]

const step = fc.record({ who: fc.nat(4), edit: fc.nat(edits.length - 1), n: fc.nat(3), sync: fc.nat(4) })

function edited(from: Any, edit: number, n: number): readonly [Any, Delta<AnyCrdt>] {
  return change(Page as AnyCrdt, from, page => (edits[edit] as (page: Edits, n: number) => void)(page, n))
}

describe('an edition', () => {
  test('shows the same, goes back to the same bytes, and takes in what came late as if nobody was forgotten', () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), fc.array(step, { maxLength: 10 }), (before, after) => {
        const type = Page as AnyCrdt
        let server: Any = replica(type, 'server')
        const clients: Any[] = ['a', 'b', 'c', 'd', 'e'].map(name => replica(type, name))
        /** What the server has not got, by client. */
        const pending: Delta<AnyCrdt>[][] = clients.map(() => [])
        const run = (steps: typeof before) => {
          for (const { who, edit, n, sync } of steps) {
            const [next, delta] = edited(clients[who] as Any, edit, n)
            clients[who] = next
            pending[who]?.push(delta)
            if (sync === 0) continue
            server = merge(type, server, deltaOf(clients[who] as Any))
            clients[who] = merge(type, clients[who] as Any, deltaOf(server))
            pending[who] = []
          }
        }
        run(before)
        const writers = finishedWriters(type, server)
        const parted = part(type, server, writers)
        const copy = summed(type, parted, summaryWriter(2)) as Delta<AnyCrdt>
        expect(view(type, copy)).toEqual(view(type, server))
        expect(editionOf(copy.seen)).toBe('~retired#2')
        expect(Buffer.from(encode(type, restored(type, copy, parted.past)))).toEqual(
          Buffer.from(encode(type, deltaOf(server))),
        )
        // Meanwhile clients go on, who have not heard of it.
        run(after.map(each => ({ ...each, sync: 0 })))
        let now: Any = replica(type, 'next', copy)
        let other: Delta<AnyCrdt> = copy
        let whole: Any = server
        for (const [i, client] of clients.entries()) {
          const ids = client.seen.ids
          const known = part(
            type,
            parted.past,
            parted.past.seen.ids.filter(id => ids.includes(id)),
          ).past
          const next = adopted(type, now, known, deltaOf(client))
          // One by one its changes lead to the same.
          const changes = (pending[i] ?? []).map(change => translated(type, change, known))
          const made = changes.reduce((all, change) => merge(type, all, change), now)
          expect(Buffer.from(encode(type, made))).toEqual(Buffer.from(encode(type, next)))
          // What is new goes to others of the edition as any change.
          other = merge(type, other, diff(type, next, now))
          now = next
          whole = merge(type, whole, deltaOf(client))
          expect(view(type, now)).toEqual(view(type, whole))
          expect(Buffer.from(encode(type, other))).toEqual(Buffer.from(encode(type, now)))
        }
        expect(Buffer.from(encode(type, restored(type, now, parted.past)))).toEqual(Buffer.from(encode(type, whole)))
      }),
      { numRuns: 300 },
    )
  })
})
