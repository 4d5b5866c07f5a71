// @vitest-environment dom
// The textarea binding, which derives edits from the new value. Browser tests are in test/system/editors.

import fc from 'fast-check'
import { causal, text } from 'meldkit'
import { editing } from 'meldkit/edit'
import { bindTextarea } from 'meldkit/editor/textarea'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { slow } from '../../support/depth'
import { fakeEditMenu, manualFrames, mounted, sharedNote, tick } from './dom-support'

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

test('any value with any caret reaches the store', slow, async () => {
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

test.each([
  ['aaaa', 1, 'aaa', 1, [{ retain: 1 }, { delete: 1 }]],
  ['abab', 1, 'aXbab', 5, [{ retain: 1 }, { insert: 'X' }]],
  ['abcd', 4, 'aXcd', 0, [{ retain: 1 }, { insert: 'X' }, { delete: 1 }]],
])(
  'from %s with the caret at %i to %s with the caret at %i, only the difference is stored',
  async (before, start, after, caret, changes) => {
    const { note, input } = await bound('textarea', before)
    const { version } = note
    input(before, start)
    input(after, caret)
    expect(note.changesSince(version)).toEqual(changes)
  },
)

test("the selection survives a remote change, the context menu and the browser's own undo", async () => {
  const [{ note, options, receive, published }, element, commands] = [
    await sharedNote('teapot'),
    mounted('textarea'),
    fakeEditMenu(),
  ]
  const binding = bindTextarea(note, element, options)
  const selected = () => [element.selectionStart, element.selectionEnd, element.selectionDirection]
  element.setSelectionRange(1, 3, 'backward')
  element.focus()
  await receive(0, 'my ')
  element.dispatchEvent(new Event('contextmenu'))
  expect([selected(), await published(), commands]).toEqual([[4, 6, 'backward'], [6, 4], []])
  element.setRangeText('x', 4, 6, 'select')
  for (const type of ['input', 'contextmenu']) element.dispatchEvent(new Event(type))
  expect([element.selectionStart, commands.slice(-4)]).toEqual([4, ['insertText', 'delete', 'insertText', 'undo']])
  element.value = 'an older value'
  element.dispatchEvent(new InputEvent('input', { inputType: 'historyUndo' }))
  expect([note.value, selected()]).toEqual(['my teapot', [4, 6, 'backward']])
  binding.setOptions({ readOnly: true })
  expect([await published(), element.readOnly]).toEqual([[], true])
  binding.destroy()
  await receive(0, '!')
  expect([element.value, element.readOnly]).toEqual(['my teapot', false])
})

test.each([
  ['a😀', 0, 'a😁', 3, [{ retain: 1 }, { insert: '😁' }, { delete: 2 }]],
  ['😀a', 0, '🈀a', 0, [{ insert: '🈀' }, { delete: 2 }]],
  ['aa', 0, 'aaa', 1, [{ insert: 'a' }]],
  ['aaa', 3, 'aa', 2, [{ retain: 2 }, { delete: 1 }]],
  ['ab', 0, 'abab', 0, [{ retain: 2 }, { insert: 'ab' }]],
  ['abab', 0, 'ab', 2, [{ retain: 2 }, { delete: 2 }]],
])(
  'from %s at %i to %s at %i, whole characters change, and only once',
  async (before, start, after, caret, changes) => {
    const { note, input } = await bound('textarea', before)
    const { version } = note
    input(before, start)
    input(after, caret)
    expect(note.changesSince(version)).toEqual(changes)
  },
)

test('a textarea shows line breaks, several remote edits, and remote carets until it is unbound', async () => {
  const [{ note, options, selectAsBob }, element, paint] = [
    await sharedNote('a tea b'),
    mounted('textarea'),
    manualFrames(),
  ]
  const binding = bindTextarea(note, element, options)
  onTestFinished(binding.destroy)
  vi.stubGlobal('getComputedStyle', () => [])
  await vi.dynamicImportSettled()
  note.reconcile('tea\nb!')
  await tick()
  selectAsBob(1, 1)
  await tick()
  paint()
  expect([element.value, element.nextSibling?.textContent]).toEqual(['tea\nb!', expect.stringContaining('tBobea')])
  binding.destroy()
  await tick()
  expect(element.nextSibling).toBe(null)
})

test.each(['readOnly', 'disabled'])('an element that is %s does not undo', async name => {
  const { note, element, binding, input } = await bound('textarea', 'tea')
  input('teas', 4)
  Object.assign(element, { [name]: true })
  binding.undo()
  expect(note.value).toBe('teas')
})

test('enabling the context menu needs the focus, and leaves the value and the selection', async () => {
  const [{ note }, element, commands] = [await sharedNote('tea'), mounted('textarea'), fakeEditMenu()]
  onTestFinished(bindTextarea(note, element).destroy)
  element.value = 'teapot'
  for (const type of ['input', 'contextmenu']) element.dispatchEvent(new Event(type))
  expect(commands).toEqual([])
  element.focus()
  element.setSelectionRange(1, 3)
  const replaced: number[] = []
  document.execCommand = () => {
    if (document.activeElement !== element) return false
    replaced.push(element.selectionEnd - element.selectionStart)
    element.setRangeText('.', element.selectionStart, element.selectionEnd, 'end')
    return element.dispatchEvent(new Event('input'))
  }
  element.dispatchEvent(new Event('contextmenu'))
  expect([replaced[0], element.value, note.value, element.selectionStart, element.selectionEnd]).toEqual([
    0,
    'teapot',
    'teapot',
    1,
    3,
  ])
})
