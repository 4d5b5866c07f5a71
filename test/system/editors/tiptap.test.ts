import type { Editor, TiptapEditorHTMLElement } from '@tiptap/core'
import type { Selection } from 'prosemirror-state'
import { eventually } from './support/checks'
import { keepsLayout } from './support/control-scenarios'
import { editorSuite } from './support/suite'

const scenario = editorSuite('tiptap', ['page', 'rich', 'note'])

scenario('a peer who selects a rule, an image, a gap or cells moves nothing', async ({ alice, bob }) => {
  await alice.page.evaluate(() => {
    const { editor } = document.querySelector('.tiptap') as TiptapEditorHTMLElement
    editor?.commands.setContent('<p>a</p><hr><img src="/a.png"><table><tr><td>1</td><td>2</td></tr></table><p>end</p>')
  })
  await eventually(bob.text).toContain('end')
  const select = (json: object) => () =>
    alice.page.evaluate(json => {
      const { view } = (document.querySelector('.tiptap') as TiptapEditorHTMLElement).editor as Editor
      const { fromJSON } = Object.getPrototypeOf(view.state.selection.constructor) as typeof Selection
      view.focus()
      view.dispatch(view.state.tr.setSelection(fromJSON(view.state.doc, json)))
    }, json)
  const selections = [
    { type: 'node', anchor: 3 },
    { type: 'node', anchor: 4 },
    { type: 'gapcursor', pos: 4 },
    { type: 'cell', anchor: 7, head: 12 },
    { type: 'all' },
  ]
  await keepsLayout(bob, selections.map(select))
})
