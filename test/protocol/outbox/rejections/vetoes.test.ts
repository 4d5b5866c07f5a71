// A change depends on a rejected one in its author's version, but not in the newer version of the store that decides.
// All stores must reach the same verdict.

import { boundedCounter, eventual, lwwRegister, orMap, pnCounter, struct } from 'meldkit'
import { type Receipt, rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { type AnyEdit, type Story, story } from '../stories'

const schema = {
  forbidden: eventual(pnCounter()),
  total: eventual(pnCounter()),
  seats: eventual(boundedCounter()),
  cards: eventual(orMap(struct({ title: lwwRegister(''), votes: pnCounter() }), { onConflict: 'delete' })),
}
const rules = rulesOf(schema, { forbidden: () => 'No' })
type Shop = Store<typeof schema>

interface Case {
  readonly rejected: (edit: AnyEdit) => unknown
  readonly dependent: (edit: AnyEdit) => unknown
  /** Makes the dependent change possible without the rejected one. */
  readonly rescue: (server: Shop, writer: string) => unknown
  /** Returns 1 if only the dependent change took effect, and 0 if neither did. */
  readonly effect: (shop: Shop) => number
  /** The result if the deciding store has the rescue. */
  readonly rescued: 0 | 1
}

const cases: Record<string, Case> = {
  'an edit of a row that both created': {
    rejected({ cards }) {
      cards.create('card')
      cards.at('card').votes.increment(5)
    },
    dependent: ({ cards }) => cards.at('card').votes.increment(),
    rescue: server => server.cards.change(cards => cards.create('card')),
    effect: shop => shop.cards.value.get('card')?.votes ?? 0,
    rescued: 1,
  },
  'spending rights that both gave': {
    rejected: ({ seats }) => seats.increment(5),
    dependent: ({ seats }) => seats.decrement(1),
    rescue: (server, writer) =>
      server.seats.change(seats => {
        seats.increment(3)
        seats.transfer(writer, 3)
      }),
    effect: shop => 3 - shop.seats.value.value,
    rescued: 0,
  },
}

describe.each(Object.entries(cases))('%s', slow, (_, { rejected, dependent, rescue, effect, rescued }) => {
  function edit(ann: Shop) {
    ann.transaction('eventual', fields => {
      fields.forbidden.increment()
      fields.total.increment(100)
      rejected(fields)
    })
    const receipt = ann.transaction('eventual', fields => {
      fields.total.increment()
      dependent(fields)
    })
    return { receipt, writer: receipt.operation!.split('/')[0]! }
  }

  /** Returns 1 if the dependent change counts, after checking that it is whole and reported correctly. */
  async function verdict(w: Story, receipt: Receipt, shops: Shop[]): Promise<number> {
    await w.pass(3000)
    const count = Number((await w.reached(receipt)) === 'ok')
    expect(shops.map(shop => [shop.total.value, effect(shop)])).toEqual(shops.map(() => [10 + count, count]))
    expect(w.rejections.some(({ change }) => change?.operation === receipt.operation)).toBe(count === 0)
    return count
  }

  test.each([true, false])('its verdict may be lost with the connection; the server has a disk: %s', async hasDisk => {
    const verdicts = new Set<number>()
    for (let ms = 40; ms <= 70; ms += 5)
      await story(true, async w => {
        const server = await w.serve(schema, { rules, ...(!hasDisk && { disk: undefined as never }) })
        const line = w.at.line()
        line.latencyMs = 20
        const ann = await w.open(schema, { peers: [line] })
        await w.pass(1000)
        const { receipt, writer } = edit(ann)
        await w.pass(ms)
        rescue(server, writer)
        await w.pass(8)
        line.cut()
        ann.total.change(total => total.increment(10))
        await w.pass(100)
        line.heal()
        verdicts.add(await verdict(w, receipt, [server, ann]))
      })()
    expect([...verdicts]).toEqual([...new Set([rescued, 0])])
  })

  test(
    'another tab submits it while its author is frozen',
    story(true, async w => {
      const server = await w.serve(schema, { rules })
      const [line, channel] = [w.at.line(), w.channel()]
      const first = await w.open(schema, { name: 'first', peers: [line, channel] })
      const author = await w.open(schema, { name: 'author', peers: [channel] })
      await w.pass(1000)
      line.cut()
      const { receipt, writer } = edit(author)
      await w.pass(1000)
      channel.cut('author')
      author.total.change(total => total.increment(10))
      rescue(server, writer)
      line.heal()
      await w.pass(3000)
      channel.heal('author')
      expect(await verdict(w, receipt, [server, first, author])).toBe(rescued)
    }),
  )
})

test(
  'spending counts the transfers that its author had seen, also if a rejected increment covered it',
  story(true, async w => {
    const server = await w.serve(schema, { rules })
    const line = w.at.line()
    const ann = await w.open(schema, { peers: [line] })
    const writer = ann.total.change(total => total.increment()).operation!.split('/')[0]!
    cases['spending rights that both gave']!.rescue(server, writer)
    await w.pass(1000)
    line.cut()
    ann.transaction('eventual', ({ forbidden, seats }) => {
      forbidden.increment()
      seats.increment(5)
    })
    const receipts = [2, 2, 1].map(count => ann.seats.change(seats => seats.decrement(count)))
    line.heal()
    await w.pass(2000)
    const verdicts = []
    for (const receipt of receipts) verdicts.push(await w.reached(receipt))
    expect([verdicts, server.seats.value.value]).toEqual([['ok', 'failed', 'ok'], 0])
  }),
)
