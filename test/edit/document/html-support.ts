import { type Dropped, getHtml, setHtml } from 'meldkit/document/html'
import { pageWith } from './support'

/** Imports HTML. Returns the document as HTML, in which items and cells have no `<p>` or end tag, and the report. */
export async function imported(source: string) {
  const page = await pageWith()
  const dropped: Dropped[] = []
  setHtml(page, source, { onDropped: each => dropped.push(each) })
  const html = getHtml(page)
    .replace(/<li data-type[^>]*><input[^>]*?( checked)?><p>/g, (_, checked) => `<li><p>[${checked ? 'x' : ' '}] `)
    .replace(/(<(?:li|t[dh]\b[^>]*)>)<p>(.*?)<\/p>/g, '$1$2')
    .replace(/<\/(li|t[dhr])>| data-type="taskList"/g, '')
  return { page, html, dropped, kinds: dropped.map(({ kind }) => kind).join(' ') }
}
