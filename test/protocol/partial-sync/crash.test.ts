// A server crashes before it has saved a change of a row, which another client has edited since. That client reconnects
// first.

import { causal, eventual, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { type Rules, rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { type Story, story } from '../outbox/stories'

const card = struct({ title: lwwRegister(''), votes: pnCounter(), body: text() })

describe.each([
  ['eventual', eventual],
  ['causal', causal as never as typeof eventual],
])('%s', (_, guarantee) => {
  const schema = { cards: guarantee(orMap(card, { onConflict: 'delete' })) }
  const authorize = (_: unknown, { name }: { name: string }) => ({ write: true, user: name })
  const onlyAnnCreates = rulesOf(schema, {
    cards: { write: ({ user, key, before }) => key !== '1' || before !== undefined || user === 'ann' || 'Ask Ann' },
  })

  async function afterCrash(w: Story, rules?: Rules<never>) {
    const disk = w.disk()
    const first = await w.serve(schema, { disk })
    const [annsLine, bobsLine] = [w.at.line(), w.at.line()]
    const ann = await w.open(schema, { replica: 'ann', peers: [annsLine], onDemand: ['cards'] })
    const bob = await w.open(schema, { replica: 'bob', peers: [bobsLine], onDemand: ['cards'] })
    for (const { cards } of [ann, bob]) cards.rows({}).subscribe(() => {})
    await w.pass(2000)
    disk.delayMs = 100_000
    ann.cards.change(cards => {
      cards.at('1').title.set('Ann')
      cards.at('1').body.insert(0, 'tea')
    })
    await w.pass(500)
    annsLine.cut()
    w.crash(first)
    disk.delayMs = 2
    const edit = bob.cards.change(cards => {
      cards.at('1').title.set('Bob')
      cards.at('1').body.insert(3, 's')
    })
    const later = bob.cards.change(cards => cards.at('2').votes.increment())
    await w.pass(1000)
    return {
      server: await w.serve(schema, { disk, authorize, ...(rules && { rules }) }),
      ann,
      bob,
      annsLine,
      edit,
      later,
    }
  }

  test(
    'the client returns the row, so its edit does not need the author',
    slow,
    story(true, async w => {
      const { server, annsLine, edit } = await afterCrash(w)
      expect(await w.reached(edit, 'majority')).toBe('ok')
      annsLine.heal()
      await w.pass(60_000)
      expect([server.cards.value.get('1'), w.rejections]).toEqual([{ title: 'Bob', body: 'teas', votes: 0 }, []])
    }),
  )

  test(
    'if it may not return the row, the edit waits for the author',
    slow,
    story(true, async w => {
      const { server, ann, bob, annsLine, edit } = await afterCrash(w, onlyAnnCreates)
      await w.pass(10_000)
      annsLine.heal()
      await w.pass(45_000)
      expect([await w.reached(edit, 'majority'), w.rejections]).toEqual(['ok', []])
      for (const { cards } of [server, ann, bob]) {
        const [one, two] = [cards.value.get('1'), cards.value.get('2')]
        expect([one?.title, String(one?.body), two?.votes]).toEqual(['Bob', 'teas', 1])
      }
    }),
  )

  test(
    'that edit is rejected if the author stays away, and later changes count',
    story(true, async w => {
      const { server, edit, later } = await afterCrash(w, onlyAnnCreates)
      await w.pass(40_000)
      expect([await w.reached(edit), await w.reached(later)]).toEqual(['failed', 'ok'])
      expect(w.rejections.map(({ reason }) => reason)).toEqual([
        expect.stringMatching(/lost changes to some rows.*Ask Ann/),
        'Ask Ann',
      ])
      expect(server.cards.value.get('2')?.votes).toBe(1)
    }),
  )
})
