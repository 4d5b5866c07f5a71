import { bindQuill } from 'meldkit/editor/quill'
import Quill from 'quill'
import 'quill/dist/quill.core.css'
import type Table from 'quill/modules/table'
import type { Dice, Driver } from '../support/driver'
import '../support/page-api'

declare global {
  /** The editor that was mounted last. */
  var quill: Quill
  /** Restricts the formats of the next editor. */
  var quillFormats: string[] | undefined
}

const Embed = Quill.import('parchment').EmbedBlot
class Mention extends Embed {
  static override blotName = 'mention'
  static override tagName = 'ABBR'
  static override create = ({ name }: { name: string }) =>
    Object.assign(document.createElement('abbr'), { title: name.trim() })
  static override value = (node: HTMLElement) => ({ name: node.title })
}
Quill.register(Mention)

const formats = Object.entries({
  bold: [true],
  italic: [true],
  code: [true],
  color: ['#ff0000', 'blue'],
  script: ['sub', 'super'],
  link: ['/a', '/b'],
  header: [1, 2],
  blockquote: [true],
  'code-block': [true],
  list: ['bullet', 'ordered', 'checked', 'unchecked'],
  indent: ['+1', '-1'],
  align: ['center'],
}).flatMap(([name, values]) => [...values, false].map(value => [name, value] as const))

function command(quill: Quill, dice: Dice): void {
  // Quill itself fails on half an emoji. Its text lacks the cells that it has just padded until it is updated.
  quill.update()
  const whole = (at: number) => at - Number(/[\udc00-\udfff]/.test(quill.getText(at, 1)))
  const at = whole(dice.below(quill.getLength()))
  const length = whole(Math.min(at + dice.below(5), quill.getLength() - 1)) - at
  const source = dice.pick(['user', 'api', 'silent'] as const)
  const table = quill.getModule('table') as Table
  const type = () => quill.insertText(at, dice.word(), source)
  const format = () => quill.format(...dice.pick(formats), source)
  const embeds = Object.entries({ image: 'data:image/gif,', video: 'about:blank', mention: { name: 'Al' } })
  quill.setSelection(at, length)
  dice.pick<() => unknown>([
    type,
    type,
    type,
    format,
    format,
    format,
    () => quill.insertText(at, '\n', source),
    () => quill.deleteText(at, length, source),
    () => quill.insertEmbed(at, ...dice.pick(embeds), source),
    () => quill.history[dice.pick(['undo', 'undo', 'redo'] as const)](),
    () =>
      table.getTable()[0]
        ? table[
            dice.pick(['insertRowBelow', 'insertColumnLeft', 'deleteRow', 'deleteColumn', 'deleteTable'] as const)
          ]()
        : table.insertTable(2, 2),
  ])()
}

export const driver: Driver = (parent, source, options) => {
  const container = parent.appendChild(document.createElement('div'))
  const quill = new Quill(container, { modules: { table: true }, formats: globalThis.quillFormats ?? null })
  Object.assign(globalThis, { quill, quillFormats: undefined })
  quill.setText(typeof source === 'string' ? source : 'to be replaced')
  const binding = typeof source === 'string' ? undefined : bindQuill(source, quill, options)
  const unbind = () => binding?.destroy()
  return {
    // Quill does not know a word until its composition ends.
    text: () =>
      quill.composition.isComposing
        ? quill.root.textContent
        : quill
            .getContents()
            .map(({ insert }) => (typeof insert === 'string' ? insert : '\ufffc'))
            .join('')
            .slice(0, -1),
    content() {
      if (quill.root.querySelector('td:empty')) throw new Error('A cell has no room for a caret.')
      return quill.composition.isComposing ? [{ insert: `${quill.root.textContent}\n` }] : quill.getContents().ops
    },
    select(anchor, head) {
      quill.setSelection(Math.min(anchor, head), Math.abs(head - anchor))
      const { startContainer, startOffset, endContainer, endOffset } = getSelection()!.getRangeAt(0)
      if (head >= anchor) return
      // Quill reports no change of the direction alone.
      quill.setSelection(anchor)
      getSelection()?.setBaseAndExtent(endContainer, endOffset, startContainer, startOffset)
    },
    selection() {
      const { index, length } = quill.getSelection(true)
      return getSelection()?.direction === 'backward'
        ? { anchor: index + length, head: index }
        : { anchor: index, head: index + length }
    },
    insert: text => void quill.insertText(quill.getSelection(true).index, text),
    fuzz: dice => command(quill, dice),
    binding,
    setEditable: isEditable => quill.enable(isEditable),
    unbind,
    destroy: unbind,
  }
}
