// A ProseMirror editor that draws nothing, and the edits that are measured.

import { type Node, Schema } from 'prosemirror-model'
import { EditorState, type Plugin, type PluginView, type Transaction } from 'prosemirror-state'
import { AddMarkStep, RemoveMarkStep } from 'prosemirror-transform'
import type { EditorView } from 'prosemirror-view'

const schema = new Schema({
  nodes: {
    doc: { content: 'block+' },
    paragraph: { group: 'block', content: 'text*' },
    heading: { group: 'block', content: 'text*', attrs: { level: { default: 1 } } },
    bulletList: { group: 'block', content: 'listItem+' },
    listItem: { content: 'paragraph block*' },
    text: {},
  },
  marks: { italic: {}, bold: {} },
})

/** Accepts any use of the DOM. */
const nothing: unknown = new Proxy(() => {}, {
  get: (_, name) => (name === Symbol.toPrimitive ? () => '' : name === Symbol.iterator ? () => [].values() : nothing),
  apply: () => nothing,
})

export function mount(plugins: Plugin[]): EditorView {
  const hooks: (PluginView | undefined)[] = []
  const view: EditorView = {
    state: EditorState.create({ schema, plugins }),
    dom: nothing,
    props: {},
    editable: true,
    hasFocus: () => false,
    dispatch(tr: Transaction) {
      const old = view.state
      view.state = old.apply(tr)
      for (const hook of hooks) hook?.update?.(view, old)
    },
  } as EditorView
  for (const plugin of plugins) hooks.push(plugin.spec.view?.(view))
  return view
}

/** Ten lines: a heading, six paragraphs of which three have a bold word, and a list of three. */
function section(_: unknown, index: number): Node[] {
  const words = (i: number): Node => schema.text(`Line ${10 * index + i} of a long report on tea, milk and biscuits`)
  const bold = [schema.text(' now', [schema.mark('bold')]), schema.text('.')]
  const line = (i: number): Node => schema.node('paragraph', null, [words(i), ...(i % 2 && i < 7 ? bold : [])])
  const items = [7, 8, 9].map(i => schema.node('listItem', null, line(i)))
  return [
    schema.node('heading', { level: 2 }, words(0)),
    ...[1, 2, 3, 4, 5, 6].map(line),
    schema.node('bulletList', null, items),
  ]
}

/** The edits run in this order. Each is one step, so that ProseMirror's own work stays small. */
export const edits: Record<string, (tr: Transaction, end: number) => Transaction> = {
  paste: (tr, end) => tr.replaceWith(0, end, Array.from({ length: 1000 }, section).flat()),
  'format all': (tr, end) => tr.step(new AddMarkStep(0, end, schema.mark('italic'))),
  'remove the format': (tr, end) => tr.step(new RemoveMarkStep(0, end, schema.mark('italic'))),
  'delete all': (tr, end) => tr.replaceWith(0, end, schema.node('paragraph')),
}
