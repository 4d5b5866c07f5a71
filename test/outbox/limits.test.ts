// The limits that docs/limits.md lists under "After a rejection". All replicas still agree in each of them.

import { addWinsSet, eventual, lwwRegister, orMap, pnCounter, struct } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { expect, test } from 'vitest'
import { type Story, story } from './stories'

const schema = {
  forbidden: eventual(pnCounter()),
  tags: eventual(addWinsSet<string>()),
  cards: eventual(orMap(struct({ title: lwwRegister(''), tags: addWinsSet<string>() }))),
}
const rules = rulesOf(schema, { forbidden: () => 'No' })
type Shop = Store<typeof schema>

/** Makes a transaction offline that the server will reject, and then further changes. Returns the settled values. */
async function settled(w: Story, later: (ann: Shop) => unknown) {
  const server = await w.serve(schema, { rules })
  server.transaction('eventual', ({ tags, cards }) => {
    tags.add('a')
    tags.add('b')
    cards.at('card').title.set('old')
    cards.at('card').tags.add('a')
  })
  const line = w.at.line()
  const ann = await w.open(schema, { peers: [line] })
  await w.wait(ann.synced())
  line.cut()
  ann.transaction('eventual', ({ forbidden, tags, cards }) => {
    forbidden.increment()
    tags.remove('a')
    cards.at('card').tags.remove('a')
  })
  later(ann)
  line.heal()
  await w.pass(2000)
  expect([ann.export(), w.rejections.length]).toEqual([server.export(), 1])
  return server.value
}

test(
  'a clear removes only what its author saw',
  story(true, async w => {
    const { tags } = await settled(w, ann => ann.tags.change(tags => tags.clear()))
    expect([...tags]).toEqual(['a'])
  }),
)

test(
  'edits that cancel each other within one change remove nothing',
  story(true, async w => {
    const { tags } = await settled(w, ann =>
      ann.tags.change(tags => {
        tags.add('a')
        tags.remove('a')
      }),
    )
    expect(tags.has('a')).toBe(true)
  }),
)

test.each([
  [true, []],
  [false, ['a']],
])(
  'a change that overwrites all content of a row replaces the row if it calls create: %s',
  story(true, async (w, creates: boolean, tags: string[]) => {
    const { cards } = await settled(w, ann =>
      ann.cards.change(cards => {
        if (creates) cards.create('card')
        cards.at('card').title.set('new')
      }),
    )
    expect([...cards.get('card')!.tags]).toEqual(tags)
  }),
)
