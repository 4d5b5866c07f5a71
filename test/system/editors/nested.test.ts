// Real undo keys in an input inside the document belong to that input.

import { expect, test } from 'vitest'
import { bundle } from '../../../examples/editors/notes/bundle'
import { twoSeats } from './support/browser'
import { eventually } from './support/checks'

const { js } = await bundle("import './test/system/editors/support/nested-page'")

test.each(['tiptap', 'quill', 'lexical', 'codemirror'])('%s', { timeout: 300_000 }, async name => {
  const errors: string[] = []
  const [{ page }, other] = await twoSeats(errors)
  await other.page.close()
  await page.addScriptTag({ content: js, type: 'module' })
  await page.waitForFunction(() => 'mountNested' in globalThis)
  await page.evaluate(name => mountNested(name), name)
  const stored = () => page.evaluate(() => storedNested())
  await page.click('[contenteditable=true]')
  await page.keyboard.type('m')
  await eventually(stored).toContain('m')
  const before = await stored()
  await page.click('input')
  await page.keyboard.type('x')
  expect(await page.inputValue('input')).toBe('x')
  // The browser's history has more steps than the input.
  for (let i = 0; i < 4; i++) await page.keyboard.press('ControlOrMeta+z')
  expect([await page.inputValue('input'), await stored()]).toEqual(['', before])
  await page.click('[contenteditable=true]')
  await page.keyboard.press('ControlOrMeta+z')
  await eventually(stored).not.toContain('m')
  await page.close()
  expect(errors).toEqual([])
})
