// Storing a repaired line feed must not change what an editor shows, also after an undo.
// @module-tag search

import { causal, richDocument } from 'meldkit'
import { editable, richModel } from 'meldkit/edit'
import { open, type Store } from 'meldkit/store'
import { expect, test } from 'vitest'
import { applied } from '../../../src/edit/changes'
import { systemClock } from '../../../src/runtime/platform'
import { byDepth, slow } from '../../support/depth'
import { seededDice } from '../../system/editors/support/dice'

const schema = { page: causal(richDocument()) }

/** An edit inserts a text, or deletes a number of characters. */
type Step = readonly [user: number, what: string | number, at?: number]

function editorOn(store: Store<typeof schema>) {
  const view = { text: '' }
  const core = editable(store.page, {
    model: richModel(() => true),
    show({ changes }) {
      view.text = applied(view.text, changes)
    },
  })
  view.text = applied('', core.content)
  core.pull()
  return { store, core, view }
}

/** Runs the steps, and an edit that stores the repairs. Returns the first user's text. */
async function textAfter(steps: readonly Step[]): Promise<string> {
  let nowMs = 0
  const clock = { ...systemClock, wallMs: () => 1e12 + nowMs, monotonicMs: () => nowMs }
  const stores = await Promise.all(['a', 'b'].map(replica => open(schema, { replica, clock })))
  const users = stores.map(editorOn)
  const all: Step[] = [[0, 'ab\ncd\nef'], [0, 'sync'], ...steps, [0, 'sync'], [0, '~'], [0, 'sync']]
  for (const [user, what, at = 0] of all) {
    const { store, core, view } = users[user]!
    nowMs += 2000
    if (what === 'sync') for (const to of [0, 1]) stores[to]!.import(stores[1 - to]!.export())
    else if (what === 'undo' || what === 'redo') core[what]()
    else {
      const retain = at % view.text.length
      const rest = view.text.length - 1 - retain
      const changes = [{ retain }, typeof what === 'number' ? { delete: Math.min(what, rest) } : { insert: what }]
      view.text = applied(view.text, changes)
      core.edit(changes)
    }
    for (const each of users) each.core.pull()
    expect(store.page.value.text, `a spacer is left after ${JSON.stringify(steps)}`).not.toContain(' ')
  }
  const { text } = editorOn(stores[0]!).view
  for (const { view } of users) expect(view.text, JSON.stringify(steps)).toBe(text)
  await Promise.all(stores.map(store => store.close()))
  return text
}

test('a line inside a concurrent join survives an undo and the next edit', async () => {
  const steps: Step[] = [
    [1, '\n', 6],
    [0, 2, 5],
    [0, 'sync'],
    [0, '\n', 2],
    [0, 'undo'],
  ]
  expect(await textAfter(steps)).toBe('~ab\ncd\n\nf\n')
})

test('text in a deleted line keeps its line after an undo and the next edit', slow, async () => {
  const steps: Step[] = [
    [0, 3, 5],
    [1, 5, 2],
    [1, 'yz', 3],
    [0, 'sync'],
    [1, 'x', 5],
    [1, 'undo'],
  ]
  expect(await textAfter(steps)).toBe('~ab\nyz\n')
})

test('after random edits and undos, all editors show the stored text', { ...slow, timeout: 600_000 }, async () => {
  for (let seed = 1; seed <= byDepth(100, 600, 6000); seed++) {
    const dice = seededDice(seed)
    const step = (): Step => {
      const [user, what] = [dice.below(2), dice.pick(['sync', 'undo', 'undo', 'redo', '', '', 'x', 'yz', '\n'])]
      const [at, length] = [dice.below(12), 1 + dice.below(5)]
      return [user, what || length, at]
    }
    await textAfter(Array.from({ length: 24 }, step))
  }
})
