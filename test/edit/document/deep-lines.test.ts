// The block of a line in over 21 containers is written as a whole.
// @module-tag slow

import { causal, richDocument } from 'meldkit'
import { getHtml, setHtml } from 'meldkit/document/html'
import { undoOf } from 'meldkit/edit'
import { expect, test } from 'vitest'
import { inWorld, type World } from '../undo-support'
import { nestedHtml } from './shapes'

const fields = { page: causal(richDocument()) }

/** Two replicas edit a list item that is in `depth` containers. Returns the merged list. */
async function merged({ open }: World, depth: number, ours: string, theirs: string): Promise<string> {
  const quotes = '<blockquote>'.repeat(depth - 2)
  const [ann, bob] = [await open({}, fields), await open({}, fields)]
  setHtml(ann.page, `${quotes}<ul><li>buy tea`)
  bob.import(ann.export())
  setHtml(ann.page, quotes + ours)
  setHtml(bob.page, quotes + theirs)
  bob.import(ann.export())
  ann.import(bob.export())
  expect(getHtml(bob.page)).toBe(getHtml(ann.page))
  return getHtml(ann.page).replace(/<blockquote>|<\/\w+>/g, '')
}

test(
  'concurrent changes of a block both stay in 21 containers, and one wins in more',
  inWorld(async world => {
    const edits = ['<ol><li><p>buy tea', '<ul><li><h2>buy tea'] as const
    expect(await merged(world, 21, ...edits)).toBe('<ol><li><h2>buy tea')
    expect(edits).toContain(await merged(world, 22, ...edits))
  }),
)

test(
  'concurrent typing stays in a deep line whose block changes',
  inWorld(async world => {
    expect(await merged(world, 40, '<ol><li>buy tea', '<ul><li>buy hot tea')).toBe('<ol><li><p>buy hot tea')
  }),
)

test(
  'lines that cross that depth are undone and redone',
  inWorld(async ({ open }) => {
    const store = await open({}, fields)
    const history = undoOf(store, ['page'], { groupMs: 0 })
    const seen = (['nothing', 'quotes', 'tables', 'bullets', 'quotes', 'tasks'] as const).map(nesting => {
      setHtml(store.page, nestedHtml(nesting, 12))
      return getHtml(store.page)
    })
    const after = (direction: 'undo' | 'redo') => seen.slice(1).map(() => history[direction]() && getHtml(store.page))
    expect(after('undo').reverse()).toEqual(seen.slice(0, -1))
    expect(after('redo')).toEqual(seen.slice(1))
  }),
)
