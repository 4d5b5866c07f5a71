// @vitest-environment dom
// The DOM code that the bindings share: undo keys, the Edit menu, compositions and remote carets.

import { causal, text } from 'meldkit'
import type { EditorCore } from 'meldkit/edit'
import { bindTextarea } from 'meldkit/editor/textarea'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { caretElement } from '../../../src/edit/bindings/caret-element'
import { caretOverlay } from '../../../src/edit/bindings/caret-overlay'
import { forwardEvents, listenToEditContext } from '../../../src/edit/bindings/dom-events'
import { caretMirror } from '../../../src/edit/bindings/textarea-carets'
import { inVirtualTime } from '../../support/virtual-time'
import { fakeEditMenu, manualFrames, mounted } from './dom-support'

function forwarded(element = mounted('textarea')) {
  const calls: string[] = []
  const core = {
    undo: () => calls.push('undo'),
    redo: () => calls.push('redo'),
    compose: (isComposing: boolean) => calls.push(isComposing ? 'start' : 'end'),
    can: () => true,
  }
  const stop = forwardEvents(element, core as unknown as EditorCore, listenToEditContext)
  onTestFinished(stop)
  return { element, calls, stop }
}

/** Returns false if a listener cancels the event. */
const fire = (target: EventTarget, type: string, properties = {}) =>
  target.dispatchEvent(Object.assign(new Event(type, { cancelable: true }), properties))

test.each([
  [{ key: 'z', ctrlKey: true }, 'undo'],
  [{ key: 'Z', metaKey: true, shiftKey: true }, 'redo'],
  [{ key: 'y', ctrlKey: true }, 'redo'],
  [{ key: 'я', code: 'KeyZ', ctrlKey: true }, 'undo'],
  [{ key: '~', code: 'KeyZ', ctrlKey: true }, undefined],
  [{ key: 'y', metaKey: true }, undefined],
  [{ key: 'z' }, undefined],
  [{ key: 'z', ctrlKey: true, altKey: true }, undefined],
  [{ key: 'z', ctrlKey: true, isComposing: true }, undefined],
])('the key %j runs %s', (key, command) => {
  const { element, calls } = forwarded()
  element.addEventListener('keydown', () => calls.push('editor'))
  expect([fire(element, 'keydown', key), calls]).toEqual(command ? [false, ['end', command]] : [true, ['editor']])
})

test('a command of the menu is ignored while another field has the focus', () => {
  const { element, calls } = forwarded()
  mounted('input').focus()
  fire(element, 'beforeinput', { inputType: 'historyUndo' })
  element.focus()
  for (const inputType of ['insertText', 'historyRedo']) fire(element, 'beforeinput', { inputType })
  expect(calls).toEqual(['end', 'redo'])
})

test(
  'a composition ends a task after its event or a blur, unless another one starts',
  inVirtualTime(async ({ pass }) => {
    const editContext = new EventTarget()
    const { element, calls, stop } = forwarded(Object.assign(mounted('textarea'), { editContext }))
    for (const type of ['start', 'end', 'end', 'start']) fire(editContext, `composition${type}`)
    await pass(1)
    fire(element, 'blur')
    expect(calls).toEqual(['start', 'start'])
    await pass(1)
    stop()
    fire(element, 'focus')
    for (const target of [element, editContext]) fire(target, 'compositionstart')
    expect(calls).toEqual(['start', 'start', 'end'])
  }),
)

test(
  'a change of the own store commits the word without events, also if the keyboard starts another one first',
  inVirtualTime(async ({ pass }) => {
    const store = await open({ note: causal(text()) })
    const element = mounted('textarea')
    const binding = bindTextarea(store.note, element)
    const [blur, seen] = [vi.spyOn(element, 'blur'), vi.fn()]
    element.focus()
    element.addEventListener('blur', seen)
    fire(element, 'compositionstart')
    element.value = 'tea'
    fire(element, 'input')
    await pass(5)
    expect(blur).not.toHaveBeenCalled()
    store.note.change(note => note.set('milk'))
    for (const type of ['compositionend', 'compositionstart']) fire(element, type)
    await pass(5)
    expect([element.value, blur.mock.calls.length, seen.mock.calls]).toEqual(['milk', 1, []])
    expect(document.activeElement).toBe(element)
    binding.destroy()
    await store.close()
  }),
)

test(
  'a hidden element enables the Edit menu without events, and forwards its commands',
  inVirtualTime(async ({ pass }) => {
    const [{ element, calls }, commands] = [forwarded(), fakeEditMenu()]
    fire(element, 'contextmenu')
    expect(commands).toEqual([])
    element.focus()
    fire(element, 'beforeinput')
    await pass(2)
    const decoy = document.body.lastElementChild as HTMLElement
    expect([commands, calls, decoy.style.display, decoy.contentEditable]).toEqual([
      ['insertText', 'selectAll', 'insertText', 'undo'],
      [],
      'none',
      'true',
    ])
    expect(document.activeElement).toBe(element)
    fire(decoy, 'beforeinput', { inputType: 'historyUndo' })
    await pass(1)
    element.blur()
    expect([commands.length, calls, decoy.isConnected]).toEqual([4, ['end', 'undo'], false])
  }),
)

const bob = (anchor: number, head: number) => ({ id: 'b', name: '<b>', color: 'red', anchor, head })

test('a caret shows the name as text, or the element of the application', () => {
  const [usual, own] = [caretElement(document, bob(0, 0), undefined), document.createElement('i')]
  expect([usual.textContent, usual.ariaHidden, usual.style.position]).toEqual(['<b>', 'true', 'relative'])
  expect(usual.outerHTML.match(/\bred\b/g)).toHaveLength(2)
  expect(caretElement(document, bob(0, 0), () => own).innerHTML).toBe('<i style="position: absolute;"></i>')
})

test('the overlay draws once per frame, and clips carets to the editor', () => {
  const [paint, root] = [manualFrames(), mounted('div')]
  root.append('teapot')
  root.getBoundingClientRect = () => new DOMRect(5, 4, 40, 100)
  // Characters are 10 pixels wide. Browsers list a box twice: for an element and for its text.
  const layout = vi.spyOn(Range.prototype, 'getClientRects').mockImplementation(function (this: Range) {
    return Array(2).fill(new DOMRect(10 * this.startOffset, 0, 10 * (this.endOffset - this.startOffset), 20)) as never
  })
  onTestFinished(() => layout.mockRestore())
  const overlay = caretOverlay(root, at => (at <= 6 ? [root.firstChild!, at] : undefined), undefined)
  overlay.draw([])
  expect(paint()).toBe(0)
  for (const _ of [1, 2]) overlay.draw([bob(6, 2), bob(3, 3), bob(5, 5), bob(1, 9)])
  expect(paint()).toBe(1)
  const layer = root.nextElementSibling as HTMLElement
  layer.getBoundingClientRect = () => new DOMRect(1, 1, 0, 0)
  fire(root, 'scroll')
  paint()
  expect(
    ([...layer.children] as HTMLElement[]).map(({ className, style }) =>
      [className, style.left, style.top, style.width, style.height].join(' '),
    ),
  ).toEqual([
    'meldkit-selection 19px 3px 25px 16px',
    'meldkit-caret 19px 3px 0px 16px',
    'meldkit-caret 29px 3px 0px 16px',
  ])
  overlay.draw([])
  expect([paint(), layer.innerHTML, layer.style.position]).toEqual([1, '', 'absolute'])
  overlay.draw([bob(1, 1)])
  overlay.destroy()
  expect([paint(), layer.isConnected]).toEqual([0, false])
})

test('the mirror of a textarea has its text up to the line of the last caret', () => {
  const [paint, element] = [manualFrames(), mounted('textarea')]
  element.value = 'teapot\nmilk'
  vi.stubGlobal('getComputedStyle', () => Object.assign(['font-size', 'height'], { getPropertyValue: () => '9px' }))
  element.getBoundingClientRect = () => new DOMRect(5, 4, 40, 100)
  Object.defineProperties(element, { clientLeft: { value: 1 }, clientTop: { value: 3 } })
  const mirror = caretMirror(element)
  mirror.draw([])
  expect(paint()).toBe(0)
  mirror.draw([bob(3, 1)])
  paint()
  const frame = element.nextElementSibling as HTMLElement
  const copy = frame.firstElementChild as HTMLElement
  expect([...copy.children].map(piece => piece.textContent)).toEqual(['t', '<b>', 'ea', 'pot\n'])
  expect([
    frame.ariaHidden,
    frame.style.position,
    frame.style.translate,
    copy.style.fontSize,
    copy.style.height,
  ]).toEqual(['true', 'absolute', '6px 7px', '9px', ''])
  mirror.draw([])
  expect([paint(), frame.isConnected]).toEqual([1, false])
  mirror.draw([bob(1, 1)])
  paint()
  mirror.remove()
  fire(element, 'scroll')
  expect([paint(), frame.isConnected]).toEqual([0, false])
})

test.each([
  ['left of', 9, 10, 0],
  ['at the left edge of', 10, 10, 1],
  ['at the right edge of', 20, 10, 1],
  ['right of', 21, 10, 0],
  ['above', 15, 5, 0],
  ['partly above', 15, 6, 1],
  ['below', 15, 20, 0],
])('a caret %s the editor, at %i and %i, is drawn %i times', (_, x, y, count) => {
  const [paint, root] = [manualFrames(), mounted('div')]
  root.getBoundingClientRect = () => new DOMRect(10, 10, 10, 10)
  const layout = vi.spyOn(Range.prototype, 'getClientRects').mockReturnValue([new DOMRect(x, y, 0, 5)] as never)
  onTestFinished(() => layout.mockRestore())
  const overlay = caretOverlay(root, () => [root, 0], undefined)
  overlay.draw([bob(0, 0)])
  paint()
  expect(root.nextElementSibling?.children).toHaveLength(count)
  overlay.destroy()
  fire(root, 'scroll')
  expect(paint()).toBe(0)
})

test('the overlay and the mirror observe sizes until they are removed', () => {
  const [paint, element, observed] = [manualFrames(), mounted('textarea'), new Set<unknown>()]
  vi.stubGlobal(
    'ResizeObserver',
    class {
      observe = (target: unknown) => observed.add(target)
      disconnect = () => observed.clear()
    },
  )
  const overlay = () => caretOverlay(element, () => undefined, undefined)
  for (const start of [overlay, () => caretMirror(element)]) {
    const layer = start()
    expect(observed.has(element)).toBe(true)
    layer.draw([bob(0, 0)])
    if ('remove' in layer) layer.remove()
    else layer.destroy()
    expect([observed.size, paint()]).toEqual([0, 0])
  }
})

test('a text field inside the editor keeps its own undo, which the editor does not see', () => {
  const { element, calls } = forwarded(mounted('div') as never)
  element.innerHTML = '<p><input><b></b></p>'
  element.addEventListener('keydown', () => calls.push('editor'))
  const press = (tag: string, key: string) =>
    element
      .querySelector(tag)!
      .dispatchEvent(new KeyboardEvent('keydown', { key, ctrlKey: true, bubbles: true, cancelable: true }))
  expect([press('input', 'z'), calls]).toEqual([true, []])
  expect([press('input', 'a'), press('b', 'z'), calls]).toEqual([true, true, ['editor', 'editor']])
})

test('a key is handled whatever has the focus', () => {
  const { element, calls } = forwarded()
  mounted('input').focus()
  fire(element, 'keydown', { key: 'z', ctrlKey: true })
  expect(calls).toEqual(['end', 'undo'])
})

test(
  'the Edit menu is left alone during a composition, while it is enabled, and after unbinding',
  inVirtualTime(async ({ pass }) => {
    const [{ element, stop }, commands] = [forwarded(), fakeEditMenu()]
    element.focus()
    for (const type of ['compositionstart', 'contextmenu', 'compositionend']) fire(element, type)
    await pass(1)
    document.queryCommandEnabled = () => true
    fire(element, 'contextmenu')
    document.queryCommandEnabled = () => false
    fire(element, 'click')
    stop()
    await pass(1)
    expect(commands).toEqual([])
  }),
)

test('a shared Edit menu is enabled again and again, inside a dialog, and the selection is restored', () => {
  const [dialog, commands, onFocus] = [mounted('dialog'), fakeEditMenu(), vi.fn()]
  const element = Object.assign(dialog.appendChild(document.createElement('div')), {
    contentEditable: 'true',
    textContent: 'tea',
  })
  const { stop } = forwarded(element as never)
  const selection = getSelection()!
  element.focus()
  selection.setBaseAndExtent(element.firstChild!, 2, element.firstChild!, 1)
  document.queryCommandEnabled = () => commands.length > 0
  document.execCommand = name => {
    selection.collapse(dialog.lastChild, 0)
    return commands.push(name) > 0
  }
  const focus = vi.spyOn(element, 'focus')
  dialog.addEventListener('focusin', onFocus)
  for (const _ of [1, 2]) {
    fire(element, 'contextmenu')
    expect([commands.splice(0).length, dialog.children.length, selection.anchorOffset]).toEqual([4, 2, 2])
  }
  expect([onFocus.mock.calls, focus.mock.lastCall]).toEqual([[], [{ preventScroll: true }]])
  element.dispatchEvent(new Event('focusin', { bubbles: true }))
  stop()
  expect([dialog.children.length, onFocus.mock.calls.length]).toEqual([1, 1])
})

test.each([
  ['before an element', 0, '10px'],
  ['after the last element', 1, '30px'],
])('a caret %s is drawn at its edge', (_, offset, left) => {
  const [paint, root] = [manualFrames(), mounted('div')]
  root.innerHTML = '<hr>'
  root.getBoundingClientRect = () => new DOMRect(0, 0, 99, 99)
  const spies = [
    vi.spyOn(Range.prototype, 'getClientRects').mockReturnValue([] as never),
    vi.spyOn(Range.prototype, 'getBoundingClientRect').mockImplementation(function (this: Range) {
      return this.endOffset > this.startOffset ? new DOMRect(10, 0, 20, 5) : new DOMRect()
    }),
  ]
  onTestFinished(() => spies.forEach(spy => void spy.mockRestore()))
  const overlay = caretOverlay(root, () => [root, offset], undefined)
  onTestFinished(overlay.destroy)
  overlay.draw([bob(0, 0)])
  paint()
  expect((root.nextElementSibling!.firstChild as HTMLElement).style.left).toBe(left)
})

test('a selection has one box for each part of each line', () => {
  const [paint, root] = [manualFrames(), mounted('div')]
  root.getBoundingClientRect = () => new DOMRect(0, 0, 99, 99)
  const boxes = [new DOMRect(10, 0, 9, 5), new DOMRect(20, 0, 9, 5), new DOMRect(0, 0, 9, 5), new DOMRect(0, 5, 9, 5)]
  const layout = vi.spyOn(Range.prototype, 'getClientRects').mockReturnValue(boxes as never)
  onTestFinished(() => layout.mockRestore())
  const overlay = caretOverlay(root, () => [root, 0], undefined)
  onTestFinished(overlay.destroy)
  overlay.draw([bob(0, 1)])
  paint()
  expect(root.nextElementSibling?.querySelectorAll('.meldkit-selection')).toHaveLength(4)
})

test.each([
  ['textarea', ''],
  ['input', 'pre'],
] as const)('the mirror of the element %s follows its scrolling, and is cut at each selection', (tag, whiteSpace) => {
  const [paint, element] = [manualFrames(), mounted(tag)]
  vi.stubGlobal('getComputedStyle', () => [])
  element.value = 'teapot'
  const mirror = caretMirror(element)
  onTestFinished(mirror.remove)
  mirror.draw([bob(4, 2), bob(5, 5)])
  paint()
  const frame = element.nextElementSibling as HTMLElement
  frame.getBoundingClientRect = () => new DOMRect(2, 3, 0, 0)
  Object.assign(element, { scrollLeft: 7, scrollTop: 8 })
  for (const type of ['scroll', 'input']) fire(element, type)
  expect(paint()).toBe(1)
  const copy = frame.firstElementChild as HTMLElement
  const pieces = [...copy.querySelectorAll<HTMLElement>(':scope > :not(.meldkit-caret)')]
  expect([frame.style.translate, copy.style.translate, copy.style.whiteSpace]).toEqual([
    '-2px -3px',
    '-7px -8px',
    whiteSpace,
  ])
  expect(pieces.map(piece => piece.textContent)).toEqual(['te', 'ap', 'o', 't'])
})
