// Runs in the page: an editor whose document has a node with an input.

import { Decoration, EditorView, WidgetType } from '@codemirror/view'
import { registerRichText } from '@lexical/rich-text'
import { Editor, Node } from '@tiptap/core'
import StarterKit from '@tiptap/starter-kit'
import { createEditor, DecoratorNode } from 'lexical'
import { codeMirror } from 'meldkit/editor/codemirror'
import { bindLexical } from 'meldkit/editor/lexical'
import { bindQuill } from 'meldkit/editor/quill'
import { tiptap } from 'meldkit/editor/tiptap'
import { open } from 'meldkit/store'
import Quill from 'quill'
import { schema } from './schema'

declare global {
  var mountNested: (name: string) => void
  var storedNested: () => string
}

const { page } = await open(schema)
const parent = document.body.appendChild(document.createElement('div'))
const field = () => Object.assign(document.createElement('span'), { innerHTML: '<input size="2">' })

const mounts: Record<string, () => unknown> = {
  tiptap() {
    const Field = Node.create({
      name: 'field',
      group: 'inline',
      inline: true,
      renderHTML: () => ['span'],
      addNodeView: () => () => ({ dom: field(), stopEvent: () => true }),
    })
    return new Editor({ element: parent, extensions: [StarterKit, Field, tiptap(page)] })
  },
  quill() {
    class Field extends Quill.import('parchment').EmbedBlot {
      static override blotName = 'field'
      static override tagName = 'SPAN'
      static override create = () => Object.assign(field(), { contentEditable: 'false' })
    }
    Quill.register(Field)
    return bindQuill(page, new Quill(parent))
  },
  lexical() {
    class Field extends DecoratorNode<null> {
      override $config() {
        return this.config('field', { extends: DecoratorNode })
      }
      override createDOM = field
      override updateDOM = () => false
    }
    const editor = createEditor({ nodes: [Field] })
    parent.contentEditable = 'true'
    editor.setRootElement(parent)
    registerRichText(editor)
    return bindLexical(page, editor)
  },
  codemirror() {
    class Field extends WidgetType {
      toDOM = field
    }
    const widgets = Decoration.set(Decoration.widget({ widget: new Field(), side: -1 }).range(0))
    return new EditorView({ parent, extensions: [codeMirror(page), EditorView.decorations.of(widgets)] })
  },
}

page.change(edit => {
  edit.insert(0, 'tea', {})
  edit.insert(0, '\ufffc', { embed: { type: 'field' } })
})
globalThis.storedNested = () => page.value.text
globalThis.mountNested = name => void mounts[name]?.()
