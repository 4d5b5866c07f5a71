import { bindTextarea } from 'meldkit/editor/textarea'
import type { Driver } from '../support/driver'
import '../support/page-api'

export const driver: Driver = (parent, source, options) => {
  const element = parent.appendChild(document.createElement('textarea'))
  element.style.cssText = 'width:600px;height:200px'
  element.value = typeof source === 'string' ? source : 'to be replaced'
  const binding = typeof source === 'string' ? undefined : bindTextarea(source, element, options)
  const insert = (text: string) => void document.execCommand('insertText', false, text)
  function select(anchor: number, head: number) {
    element.focus()
    element.setSelectionRange(Math.min(anchor, head), Math.max(anchor, head), head < anchor ? 'backward' : 'forward')
  }
  return {
    text: () => element.value,
    selection() {
      const { selectionStart: start, selectionEnd: end, selectionDirection } = element
      return selectionDirection === 'backward' ? { anchor: end, head: start } : { anchor: start, head: end }
    },
    select,
    insert,
    binding,
    setEditable(isEditable) {
      element.readOnly = !isEditable
    },
    fuzz(dice) {
      const at = dice.below(element.value.length + 1)
      select(at, at + dice.below(3))
      if (dice.below(2) === 0) insert(dice.word())
      else document.execCommand(dice.pick(['insertLineBreak', 'delete', 'forwardDelete', 'undo', 'redo']))
    },
    unbind: () => binding?.destroy(),
    destroy() {
      binding?.destroy()
      element.remove()
    },
  }
}
