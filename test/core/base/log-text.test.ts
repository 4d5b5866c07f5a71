import { expect, test } from 'vitest'
import { escapeControls } from '../../../src/core/base/log-text'

test('controls, line separators and changes of the writing direction become visible', () => {
  expect(escapeControls('a\nb\r\tc\u001b[31m\u0000\u007f\u009b')).toBe(
    String.raw`a\nb\r\tc\u001b[31m\u0000\u007f\u009b`,
  )
  expect(escapeControls('\u2028\u2029\u202e\u2066\u200f\u061c')).toBe(String.raw`\u2028\u2029\u202e\u2066\u200f\u061c`)
})

test('all other text stays as it is', () => {
  const text = 'Zoë "quoted" \\n 日本語 שלום 👩‍👩‍👧 e\u0301 '
  expect(escapeControls(text)).toBe(text)
})
