import { Editor } from '@tiptap/core'
import { tiptap } from 'meldkit/editor/tiptap'
import { drivenView, fuzzTiptap, kit, paragraphs } from '../../../edit/bindings/prosemirror-editors'
import type { Driver } from '../support/driver'
import '../support/page-api'

export const driver: Driver = (element, source, options) => {
  const binding = typeof source === 'string' ? undefined : tiptap(source, options)
  const editor = new Editor({
    element,
    content: paragraphs(typeof source === 'string' ? source : 'to be replaced'),
    extensions: binding ? [...kit, binding] : kit,
  })
  return {
    ...drivenView(editor.view),
    binding,
    setEditable: isEditable => editor.setEditable(isEditable),
    fuzz(dice) {
      editor.view.focus()
      fuzzTiptap(editor, dice)
    },
    destroy: () => editor.destroy(),
  }
}
