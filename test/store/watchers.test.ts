// Listeners that are called synchronously during a change, as text inputs require.

import { expect, test } from 'vitest'
import { eventual, lwwRegister, presence, text, weak } from '../../src/index'
import { open } from '../../src/open/index'

const schema = { title: eventual(lwwRegister('')), note: eventual(text()), here: weak(presence<string>()) }

test("flush: 'sync' calls a listener before the change returns, and again after a longer batch", async () => {
  const page = await open(schema, { replica: 'page-1' })
  const [sync, later, all, here]: [string[], string[], string[], number[]] = [[], [], [], []]
  page.title.subscribe(title => sync.push(title), { flush: 'sync' })
  page.title.subscribe(title => later.push(title))
  page.subscribe(({ title }) => all.push(title), { flush: 'sync' })
  const unsubscribe = page.here.subscribe(({ size }) => here.push(size), { flush: 'sync' })
  page.note.change(note => note.insert(0, 'no title'))
  page.title.change(title => title.set('tea'))
  page.here.change(here => here.set('Ann'))
  expect([sync, later, all, here]).toEqual([['tea'], [], [''], [1]])
  unsubscribe()
  page.title.change(title => title.set('green tea'))
  page.here.change(here => here.leave())
  // One call per batch, so a long text is not rebuilt for each insertion.
  expect(sync).toEqual(['tea'])
  await Promise.resolve()
  expect([sync, later, all, here]).toEqual([['tea', 'green tea'], ['green tea'], ['', 'green tea'], [1]])
  page.title.change(title => title.set('coffee'))
  expect(sync).toEqual(['tea', 'green tea', 'coffee'])
  await page.close()
})
