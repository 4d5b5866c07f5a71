// Content that reappears after a rejection, including the cases in docs/limits.md. All replicas agree in each case.

import { addWinsSet, eventual, lwwRegister, orMap, pnCounter, struct } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { type Story, story } from '../stories'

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
  slow,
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

test.each<[string, ('set' | 'create' | 'delete')[], string[]]>([
  ['edits it', ['set'], ['a']],
  ['creates and edits it', ['create', 'set'], ['a']],
  ['edits and creates it', ['set', 'create', 'create'], ['a']],
  ['deletes and edits it', ['delete', 'set'], []],
  ['deletes, creates and edits it', ['delete', 'create', 'set'], []],
  ['deletes and creates it', ['delete', 'create', 'create'], []],
])(
  'content returns to a row unless a later change deletes the row; the change %s',
  slow,
  story(true, async (w, _: string, steps: ('set' | 'create' | 'delete')[], tags: string[]) => {
    const { cards } = await settled(w, ann =>
      ann.cards.change(cards => {
        for (const step of steps)
          if (step === 'set') cards.at('card').title.set('new')
          else cards[step]('card')
      }),
    )
    expect([...cards.get('card')!.tags]).toEqual(tags)
  }),
)
