import { expect } from 'vitest'
import { eventually, given, settled } from './support/checks'
import { editorSuite } from './support/suite'

const scenario = editorSuite('codemirror')

scenario('enabling the Edit menu fires no focus events, and leaves other fields their undo', async room => {
  const { alice } = room
  await alice.page.evaluate(() => document.body.appendChild(document.createElement('input')).focus())
  await alice.type('x')
  await alice.select(0)
  await alice.page.evaluate(() => document.addEventListener('focusout', () => (document.title = 'left')))
  await alice.paste('tea')
  await alice.press('ControlOrMeta+z')
  await settled(room, '')
  await alice.menu('redo')
  await settled(room, 'tea')
  expect(await alice.page.title()).toBe('')
  await alice.page.press('input', 'ControlOrMeta+z')
  await eventually(() => alice.page.inputValue('input')).toBe('')
  await settled(room, 'tea')
})

scenario('the arrow keys pass the caret of another user, also on an empty last line', async room => {
  const { alice, bob } = room
  await given(room, 'a\nb\n')
  await Promise.all([alice.select(0), bob.select(4)])
  await eventually(alice.carets).toHaveLength(1)
  for (const [key, at] of [
    ['Down', 2],
    ['Down', 4],
    ['Left', 3],
    ['Right', 4],
    ['Up', 2],
  ]) {
    await alice.press(`Arrow${key}`)
    await eventually(alice.selection).toEqual([at, at])
  }
})
