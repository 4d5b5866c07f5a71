// Devices of one user create, edit, delete and restore private rows at once. No other user ever gets a part of one.
// @module-tag slow
// @module-tag search

import fc from 'fast-check'
import { eventual, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { rulesOf } from 'meldkit/store'
import { expect, onTestFinished, test } from 'vitest'
import * as incompleteRows from '../../../src/store/guards/incomplete-rows'
import { story } from '../../protocol/outbox/stories'
import { byDepth } from '../../support/depth'
import { replacing } from '../../system/outbox-model/mutants'

const note = struct({ isPrivate: lwwRegister(false), title: lwwRegister(''), body: text(), stars: pnCounter() })
const verbs = [
  'type',
  'type',
  'rename',
  'offend',
  'star',
  'delete',
  'delete',
  'undo',
  'undo',
  'redo',
  'cut',
  'heal',
] as const
const step = fc.tuple(fc.nat(2), fc.constantFrom(...verbs), fc.constantFrom(0, 3, 10, 300, 3000))

function staysPrivate(onConflict: 'keep' | 'delete' | undefined) {
  const schema = { notes: eventual(orMap(note, { onConflict })) }
  const rules = rulesOf(schema, {
    notes: { read: ({ user, row }) => !row.isPrivate || user === 'ann', write: ({ after }) => after?.title !== 'rude' },
  })
  const holds = story(true, async (w, steps: (readonly [number, (typeof verbs)[number], number])[]) => {
    const server = await w.serve(schema, { rules, authorize: (_, hello) => ({ user: hello.credentials, write: true }) })
    const join = async (credentials: string) => {
      const line = w.at.line()
      const store = await w.open(schema, { credentials, peers: [line] })
      return { line, store, history: undoOf(store, ['notes']) }
    }
    const devices = [await join('ann'), await join('ann'), await join('ann')]
    const leaked: unknown[] = []
    ;(await join('bob')).store.notes.subscribe(rows => leaked.push(...rows))
    await w.pass(500)
    for (const [device, verb, ms] of steps) {
      const { line, store, history } = devices[device]!
      if (verb === 'cut' || verb === 'heal') line[verb]()
      else if (verb === 'undo' || verb === 'redo') history[verb]()
      else
        store.notes.change(notes => {
          if (verb === 'delete') notes.delete('n')
          else if (!notes.has('n')) notes.at('n').isPrivate.set(true)
          if (verb === 'type') notes.at('n').body.insert(0, 'secret')
          if (verb === 'rename') notes.at('n').title.set('secret')
          if (verb === 'offend') notes.at('n').title.set('rude')
          if (verb === 'star') notes.at('n').stars.increment()
        })
      history.endStep()
      await w.pass(ms)
    }
    for (const { line } of devices) line.heal()
    await w.pass(40_000)
    expect(leaked).toEqual([])
    for (const { store } of devices)
      expect([(await w.wait(store.synced())).kind, JSON.stringify(store.value)]).toEqual([
        'ok',
        JSON.stringify(server.value),
      ])
  })
  return fc.asyncProperty(fc.array(step, { maxLength: 24, size: 'max' }), holds)
}

const numRuns = byDepth(60, 600, 20_000)

test.each([undefined, 'keep', 'delete'] as const)('private rows stay private with onConflict %s', onConflict =>
  fc.assert(staysPrivate(onConflict), { numRuns }),
)

test('the search finds a server that accepts a part of a deleted row', async () => {
  onTestFinished(replacing(incompleteRows, 'splitsRow', () => () => false)())
  expect((await fc.check(staysPrivate(undefined), { numRuns: 600, endOnFailure: true })).failed).toBe(true)
})
