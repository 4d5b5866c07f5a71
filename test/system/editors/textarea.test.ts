import { expect } from 'vitest'
import { settled } from './support/checks'
import { editorSuite } from './support/suite'

const scenario = editorSuite('textarea')

scenario('opening the context menu changes neither text nor selection, also at maxlength', async room => {
  const { alice } = room
  await alice.select(0)
  await alice.commit('tea')
  await settled(room, 'tea')
  room.write(3, 'pot')
  await settled(room, 'teapot')
  for (const maxLength of [6, 7]) {
    await alice.select(3, 1)
    await alice.page.locator('textarea').evaluate((element: HTMLTextAreaElement, maxLength) => {
      element.maxLength = maxLength
      element.dispatchEvent(new Event('contextmenu'))
    }, maxLength)
    expect([await alice.text(), await alice.selection()]).toEqual(['teapot', [3, 1]])
  }
  await alice.menu('undo')
  await settled(room, 'pot')
})
