// Listeners that are called synchronously during a change, as text inputs require.

import { expect, test, vi } from 'vitest'
import { eventual, lwwRegister, presence, text, weak } from '../../src/index'
import { Watchers } from '../../src/runtime/watchers'
import { open } from '../../src/store/index'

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

function watching() {
  const [watchers, read, listener] = [new Watchers(() => {}), vi.fn(() => 0), vi.fn()]
  return { watchers, read, listener, ...watchers.watch(read) }
}

test('a synchronous listener gets the first real change of each batch, and no value twice', () => {
  const { watchers, read, listener, subscribe } = watching()
  const late = vi.fn()
  subscribe(listener, { flush: 'sync' })
  subscribe(late)
  for (const batch of [[0, 1, 2, 3], [4], [5, 6]]) {
    for (const value of batch) {
      read.mockReturnValue(value)
      watchers.notifySync()
    }
    watchers.notify()
  }
  expect(listener.mock.calls.flat()).toEqual([1, 3, 4, 5, 6])
  expect(late.mock.calls.flat()).toEqual([3, 4, 6])
})

test('a removed listener is not called, and a value is read only when a listener needs it', () => {
  const { watchers, read, listener, subscribe } = watching()
  watchers.watch(() => 0).subscribe(listener, { flush: 'sync' })
  const stopFirst = subscribe(() => stopSecond())
  const stopSecond = subscribe(listener)
  read.mockClear().mockReturnValue(1)
  watchers.notifySync()
  watchers.notify()
  stopFirst()
  watchers.notify()
  expect(listener).not.toHaveBeenCalled()
  expect(read).toHaveBeenCalledOnce()
})
