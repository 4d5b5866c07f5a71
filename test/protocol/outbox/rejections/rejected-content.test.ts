// `onRejected` receives enough of a change to offer it to the user again.

import { causal, eventual, list, lwwMap, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { type RejectedChange, rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { story } from '../stories'

const card = struct({ title: lwwRegister(''), votes: pnCounter() })

describe.each([
  ['eventual', eventual],
  ['causal', causal as never],
] as ['eventual', typeof eventual][])('%s fields', (of, guarantee) => {
  const schema = {
    note: guarantee(text()),
    cells: guarantee(lwwMap<number>()),
    total: guarantee(pnCounter()),
    cards: guarantee(orMap(card)),
    steps: guarantee(list(card)),
  }
  const rules = rulesOf(schema, {
    note: ({ after }) => !after.includes('#') || 'No hashes',
    cells: ({ after }) => !after.has('bad') || 'No bad cells',
    total: ({ after }) => after < 100 || 'Too much',
    cards: ({ after }) => !after.has('bad') || 'No bad cards',
    steps: ({ after }) => after.length === 0 || 'No steps',
  })
  const plain = (values: RejectedChange['before']) =>
    Object.fromEntries(
      Object.entries(values).map(([field, value]) => [
        field,
        field === 'cells' || field === 'cards' ? Object.fromEntries(value as Map<string, unknown>) : value,
      ]),
    )
  const contentOf = ({ change }: { readonly change?: RejectedChange }) => [plain(change!.before), plain(change!.after)]

  test.each([false, true])(
    'each change has its id, its time, and its fields before and after it, with a reload: %s',
    slow,
    story(true, async (w, reloads: boolean) => {
      const disk = w.disk()
      const start = () => w.open(schema, { disk, peers: [w.at.line()] })
      let ann = await start()
      const allowed = (n: number) =>
        ann.transaction(of, ({ note, cells, total }) => {
          note.insert(0, String(n))
          cells.set('a', n)
          total.increment()
        })
      const forbidden = [
        () => ann.note.change(note => note.insert(1, ' #tag')),
        () => ann.cells.change(cells => cells.set('bad', 7)),
        () => ann.total.change(total => total.increment(500)),
        () =>
          ann.cards.change(cards => {
            cards.at('bad').title.set('Card')
            cards.at('bad').votes.increment(2)
          }),
        () => ann.steps.change(steps => steps.push().title.set('Step')),
      ]
      const { clock } = w.process('observer')
      const made = []
      allowed(1)
      for (const edit of forbidden) {
        await w.pass(1000)
        made.push({ operation: edit().operation, timeMs: clock.wallMs() })
      }
      allowed(2)
      if (reloads) {
        await w.close(ann)
        ann = await start()
      }
      await w.serve(schema, { rules })
      await w.wait(ann.synced())
      // The values stay as they were, although the store has changed since.
      await w.reached(allowed(3))
      expect(w.rejections.map(({ by, data, reason }) => `${by}: ${data}: ${reason}`)).toEqual([
        'server: note: No hashes',
        'server: cells: No bad cells',
        'server: total: Too much',
        'server: cards: No bad cards',
        'server: steps: No steps',
      ])
      expect(w.rejections.map(({ change }) => change)).toMatchObject(made)
      expect(w.rejections.map(contentOf)).toMatchObject([
        [{ note: '1' }, { note: '1 #tag' }],
        [{ cells: { a: 1 } }, { cells: { a: 1, bad: 7 } }],
        [{ total: 1 }, { total: 501 }],
        [{ cards: {} }, { cards: { bad: { title: 'Card', votes: 2 } } }],
        [{ steps: [] }, { steps: [{ title: 'Step', votes: 0 }] }],
      ])
      expect([ann.note.value, ann.total.value]).toEqual(['321', 3])
    }),
  )

  test(
    'a transaction has all its fields, and a deletion has what it removed',
    story(true, async w => {
      const server = await w.serve(schema, { rules })
      server.note.change(note => note.insert(0, 'keep this'))
      server.cells.change(cells => cells.set('a', 1))
      const ann = await w.open(schema, { peers: [w.at.line()] })
      await w.wait(ann.synced())
      const receipt = ann.transaction(of, ({ note, cells, total }) => {
        note.delete(4, 5)
        cells.delete('a')
        total.increment(100)
      })
      expect(await w.reached(receipt)).toBe('failed')
      expect(w.rejections.map(contentOf)).toEqual([
        [
          { note: 'keep this', cells: { a: 1 }, total: 0 },
          { note: 'keep', cells: {}, total: 100 },
        ],
      ])
    }),
  )

  test(
    'an edit of a rejected row is reported with its own content',
    story(true, async w => {
      const ann = await w.open(schema, { peers: [w.at.line()] })
      ann.steps.change(steps => steps.push().title.set('Draft'))
      ann.steps.change(steps => steps.at(0).title.set('Final'))
      await w.serve(schema, { rules })
      await w.wait(ann.synced())
      expect(w.rejections.map(contentOf)).toMatchObject([
        [{ steps: [] }, { steps: [{ title: 'Draft' }] }],
        [{ steps: [{ title: 'Draft' }] }, { steps: [{ title: 'Final' }] }],
      ])
    }),
  )

  test(
    'rejected amounts in a row each differ by their own amount',
    story(true, async w => {
      await w.serve(schema, { rules })
      const ann = await w.open(schema, { peers: [w.at.line()] })
      await w.wait(ann.synced())
      for (const amount of [100, 1, 200, 300]) {
        ann.total.change(total => total.increment(amount))
        await w.pass(7)
      }
      await w.wait(ann.synced())
      const amounts = w.rejections.map(({ change }) => Number(change?.after.total) - Number(change?.before.total))
      expect([amounts, ann.total.value]).toEqual([[100, 200, 300], 1])
    }),
  )

  test(
    'a listener can make the change again in an allowed form',
    story(true, async w => {
      const server = await w.serve(schema, { rules })
      const ann = await w.open(schema, {
        peers: [w.at.line()],
        onRejected: ({ change }) => ann.note.change(note => note.set(String(change?.after.note).replace('#', ''))),
      })
      ann.note.change(note => note.insert(0, 'a #tag'))
      await w.pass(2000)
      expect([server.note.value, ann.note.value]).toEqual(['a tag', 'a tag'])
    }),
  )

  test.each(['author', 'other'])(
    'only the %s tab receives the change, which depends on whether its author is open',
    slow,
    story(true, async (w, receiver: string) => {
      const [tabs, received] = [w.channel(), [] as unknown[]]
      const tab = (name: string) =>
        w.open(schema, {
          ...{ name, peers: [tabs, w.at.line()] },
          onRejected: ({ change }) => received.push([name, change?.after.note]),
        })
      const [author] = [await tab('author'), await tab('other')]
      author.note.change(note => note.insert(0, '#'))
      await w.pass(1000)
      if (receiver === 'other') w.crash(author)
      await w.serve(schema, { rules })
      await w.pass(5000)
      expect(received).toEqual([[receiver, '#']])
    }),
  )
})

test(
  'a long reason with emoji arrives shortened, and later changes count',
  story(true, async w => {
    const schema = { note: eventual(text()) }
    const rules = rulesOf(schema, { note: ({ after }) => !after.includes('#') || `Not allowed: ${after}` })
    const server = await w.serve(schema, { rules })
    const ann = await w.open(schema, { peers: [w.at.line()] })
    for (const start of ['#', '##']) {
      const receipt = ann.note.change(note => note.insert(0, start + '😀'.repeat(600)))
      expect(await w.reached(receipt)).toBe('failed')
    }
    expect(await w.reached(ann.note.change(note => note.insert(0, 'fine')))).toBe('ok')
    expect([server.note.value, w.rejections.length]).toEqual(['fine', 2])
  }),
)
