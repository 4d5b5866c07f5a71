import { Editor } from '@tiptap/core'
import { tiptap } from 'meldkit/editor/tiptap'
import { drivenView, fuzzTiptap, kit, paragraphs } from '../../prosemirror/editors'
import type { Driver } from '../support/driver'

export const driver: Driver = (element, source, options) => {
  const editor = new Editor({
    element,
    content: paragraphs(typeof source === 'string' ? source : 'to be replaced'),
    extensions: typeof source === 'string' ? kit : [...kit, tiptap(source, options)],
  })
  return {
    ...drivenView(editor.view),
    fuzz(dice) {
      editor.view.focus()
      fuzzTiptap(editor, dice)
    },
    destroy: () => editor.destroy(),
  }
}
