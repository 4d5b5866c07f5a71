import { expect } from 'vitest'
import { eventually, given, settled } from './support/checks'
import { endIn } from './support/documents'
import { keepsChosenFormat } from './support/scenarios'
import { editorSuite } from './support/suite'

const scenario = editorSuite('lexical', ['page', 'rich', 'note'])

scenario('a format chosen at the caret outlasts remote typing', keepsChosenFormat)

scenario('a caret that has just moved stays when a change arrives', async room => {
  await given(room, 'tea')
  await room.alice.select(3)
  await room.alice.page.evaluate(() => {
    getSelection()?.modify('move', 'backward', 'character')
    tab.store.page.change(edit => edit.insert(0, 'my '))
  })
  await room.alice.type('x')
  await settled(room, 'my texa')
})

scenario('a remote change that moves the caret runs no transform', async room => {
  await given(room, 'a\nb')
  await room.alice.select(3)
  // A transform would merge these two lists.
  room.server.page.change(edit => {
    for (const at of [1, 3]) edit.mark(at, at + 1, 'block', endIn('bulletList listItem', 2)[1].block)
  })
  await settled(room)
  expect(await room.alice.page.locator('ul').count()).toBe(2)
})

scenario('carets and undo follow a new root element', async room => {
  const { alice, bob } = room
  await bob.select(0)
  await alice.select(0)
  await alice.commit('tea')
  await alice.page.evaluate(() => {
    const old = lexical.getRootElement() as HTMLElement
    const root = old.cloneNode() as HTMLElement
    old.replaceWith(root)
    lexical.setRootElement(root)
    root.focus()
  })
  await settled(room, 'tea')
  await eventually(alice.carets).toHaveLength(1)
  await alice.press('ControlOrMeta+z')
  await settled(room, '')
})

scenario(
  'the plain text editor holds exactly the text',
  async room => {
    await room.alice.select(0)
    await room.alice.compose('に')
    await room.alice.commit('日')
    await room.alice.type('\n\nb')
    await settled(room, '日\n\nb')
    expect(await room.bob.page.locator('section p').count()).toBe(1)
  },
  'note',
)
