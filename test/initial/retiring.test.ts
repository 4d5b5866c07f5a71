// Initial content at an old server that retires writers.

import { change, type Edit, openStruct, replica, view } from 'meldkit'
import { expect, test } from 'vitest'
import { network } from '../node/support/pair'
import { templates } from './support'

test('a fresh client neither restores nor doubles it', () => {
  const Doc = openStruct({ tags: templates.tags, page: templates.page })
  const net = network({ eventual: Doc, causal: openStruct({}), strong: [], sync: { isReliable: true }, retireMin: 200 })
  const held = (name: string) => net.state(name).eventual.sync.replica
  net.start('server', ['server'])
  for (let page = 0; page < 300; page++) {
    const [, delta] = change(Doc, replica(Doc, `page-${page}`), doc => [doc.page.likes.increment(), doc.tags.clear()])
    net.ask('server', { kind: 'join', of: 'eventual', delta })
  }
  net.run(130_000)
  // The summary writer and two seeds.
  expect(held('server').seen.ids).toHaveLength(3)
  net.start('ann', ['server'])
  const recipe = (doc: Edit<typeof Doc>) => [doc.page.likes.increment(), doc.tags.add('mine')]
  net.ask('ann', { kind: 'change', of: 'eventual', recipe })
  net.connect('ann', 'server')
  net.run(10_000)
  for (const name of ['server', 'ann']) {
    const { page, tags } = view(Doc, held(name) as never)
    expect([page.likes, ...tags]).toEqual([304, 'mine'])
  }
})
