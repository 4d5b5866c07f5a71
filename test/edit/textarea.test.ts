// @vitest-environment happy-dom
// The textarea binding, which derives edits from the new value. Browser tests are in test/editors.

import fc from 'fast-check'
import { causal, text } from 'meldkit'
import { editing } from 'meldkit/edit'
import { bindTextarea } from 'meldkit/editor/textarea'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test } from 'vitest'

async function bound(tag: 'textarea' | 'input', content: string) {
  const store = await open({ note: causal(text()) })
  onTestFinished(() => store.close())
  const [note, element] = [editing(store.note), document.createElement(tag)]
  note.reconcile(content)
  const binding = bindTextarea(note, element)
  function input(value: string, caret: number) {
    element.value = value
    element.setSelectionRange(caret, caret)
    element.dispatchEvent(new Event('input'))
  }
  return { note, element, binding, input }
}

test('the caret decides which of several equal characters is new', async () => {
  const { note, input } = await bound('textarea', 'aaaa')
  const { version } = note
  input('aaaaa', 2)
  expect(note.changesSince(version)).toEqual([{ retain: 1 }, { insert: 'a' }])
})

test('any value with any caret reaches the store', async () => {
  const { note, input } = await bound('textarea', '')
  const values = fc.string({ unit: fc.constantFrom('a', 'b', '\n', '😀', '😁', '🈀'), maxLength: 5 })
  fc.assert(
    fc.property(values, fc.nat(10), (value, caret) => {
      input(value, Math.min(caret, value.length))
      expect(note.value).toBe(value)
    }),
    { numRuns: 500 },
  )
})

test('an input keeps the line breaks that it cannot show', async () => {
  const { note, element, input } = await bound('input', 'a\nb')
  expect(element.value).toBe('a b')
  input('a bc', 4)
  expect(note.value).toBe('a\nbc')
})

test('an element that the application made read-only stays so', async () => {
  const { note, element, binding } = await bound('textarea', '')
  element.readOnly = true
  note.reconcile('tea')
  await expect.poll(() => element.value).toBe('tea')
  binding.destroy()
  expect(element.readOnly).toBe(true)
  expect(() => bindTextarea(note, null as never)).toThrow('expected a textarea')
})
