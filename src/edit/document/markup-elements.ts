/**
 * Reads the elements that `html-write.ts` prints for Markdown's extensions, and collapsed sections.
 */

import { compact, paragraph, type Values } from '../blocks'
import { lineOf } from '../blocks-lines'
import type { ElementReader } from './html-read'
import { fenceLanguages, languageOf } from './markup-syntax'

/** `markup.ts` validates the result, like any stored content. */
export const readElement: ElementReader = ({ tag, attrs, marks, text, blocks }) => {
  const { 'data-markdown': kind, 'data-label': label, 'data-fence': fence, 'data-info': info } = attrs
  const syntax = (source: string) => ({ spans: [{ text: source, marks: { ...marks, markdown: kind as string } }] })
  if (kind === 'math') return syntax(text().replaceAll('\n', ' '))
  if (kind === 'alert' && label) return syntax(`[!${label}]`)
  if (kind === 'footnoteReference' && label) return syntax(`[^${label}]`)
  if (kind === 'footnoteDefinition' && label) return { blocks: [{ type: kind, attrs: { label }, children: blocks() }] }
  if (kind === 'footnoteLabel') return { spans: [] }
  if (tag === 'pre' && (fence || info)) {
    const language = fenceLanguages.get(fence) ?? languageOf(info ?? '')
    const lines = text()
      .split('\n')
      .map(line => lineOf(line ? [{ text: line, marks: {} }] : [], paragraph))
    return { blocks: [{ type: 'codeBlock', attrs: compact<Values>({ language, fence, info }), lines }] }
  }
  if (tag === 'summary') {
    const type = 'detailsSummary'
    // A summary holds only text, as in Tiptap.
    const all = blocks({ type }).filter(
      (tree, _, all) => all.length === 1 || tree.type !== type || /\S/.test(tree.lines?.[0]?.text ?? ''),
    )
    return { blocks: all.map((tree, i) => (i === 0 && tree.type === 'heading' ? { ...tree, type } : tree)) }
  }
  if (tag !== 'details') return undefined
  const children = blocks()
  // Tiptap needs both a summary and content.
  const empty = (type: string) => ({ type, lines: [lineOf([], paragraph)] })
  const at = children.findIndex(({ type }) => type === 'detailsSummary')
  const [summary = empty('detailsSummary')] = at < 0 ? [] : children.splice(at, 1)
  const content = { type: 'detailsContent', children: children.length > 0 ? children : [empty('paragraph')] }
  return { blocks: [{ type: tag, attrs: { open: 'open' in attrs }, children: [summary, content] }] }
}
