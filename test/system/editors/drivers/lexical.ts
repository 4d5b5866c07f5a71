import { registerPlainText } from '@lexical/plain-text'
import { $createParagraphNode, $createTextNode, $getRoot, $getSelection, type LexicalEditor } from 'lexical'
import { bindLexical } from 'meldkit/editor/lexical'
import type { Driver } from '../support/driver'
import '../support/page-api'
import { $points, $randomCommand, $select, bareEditor, contentOf, richEditor } from '../support/lexical-editor'

declare global {
  /** The editor that was mounted last. */
  var lexical: LexicalEditor
}

/** A plain text gets the plain text editor. */
export const driver: Driver = (parent, source, options) => {
  const isRich = typeof Object(source).value !== 'string'
  const editor = isRich ? richEditor() : bareEditor()
  if (!isRich) registerPlainText(editor)
  globalThis.lexical = editor
  const update = ($edit: () => unknown) => editor.update($edit, { discrete: true })
  update(() => {
    for (const line of (typeof source === 'string' ? source : 'to be replaced').split('\n'))
      $getRoot().append($createParagraphNode().append($createTextNode(line)))
  })
  const binding = typeof source === 'string' ? undefined : bindLexical(source, editor, options)
  const root = parent.appendChild(document.createElement('div'))
  root.contentEditable = 'true'
  editor.setRootElement(root)
  return {
    text: () =>
      editor.read(() =>
        $getRoot()
          .getChildren()
          .map(node => node.getTextContent())
          .join('\n'),
      ),
    binding,
    position(at) {
      const [key, offset, type] = editor.read($points)[at] ?? []
      return { key, offset, type }
    },
    setEditable: isEditable => editor.setEditable(isEditable),
    content: () => contentOf(editor),
    select(anchor, head) {
      root.focus()
      update(() => $select(anchor, head))
    },
    selection: () =>
      editor.read(() => {
        const [anchor = -1, head = -1] = ($getSelection()?.getStartEndPoints() ?? []).map(point =>
          $points().findIndex(([key, offset]) => key === point.key && offset === point.offset),
        )
        return { anchor, head }
      }),
    insert: text => update(() => $getSelection()?.insertText(text)),
    fuzz(dice) {
      root.focus()
      update(() => $randomCommand(dice, isRich))
    },
    unbind: () => binding?.destroy(),
    destroy() {
      binding?.destroy()
      editor.setRootElement(null)
    },
  }
}
