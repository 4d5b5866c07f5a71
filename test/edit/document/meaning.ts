// Reduces HTML to what a reader sees, without any code of src/.

import { type DefaultTreeAdapterMap, parseFragment } from 'parse5'

const synonyms: Record<string, string> = { b: 'strong', i: 'em', del: 's', strike: 's' }

/** Returns the blocks in order, and each word with its formats. Layout and unknown elements do not count. */
export function meaningOf(html: string): string[] {
  const items: string[] = []
  let formatsOfWord: string | undefined
  const add = (item: string): void => {
    formatsOfWord = undefined
    if (item !== '¶' || items.at(-1) !== item) items.push(item)
  }
  const visit = (node: DefaultTreeAdapterMap['childNode'], marks: readonly string[]): void => {
    const formats = [...new Set(marks)].sort().join()
    if ('value' in node)
      for (const part of marks.includes('pre') ? [node.value.replace(/\n+$/, '')] : node.value.split(/([ \t\n]+)/)) {
        if (/^[ \t\n]+$/.test(part)) formatsOfWord = undefined
        else if (part) {
          items.push(`${formatsOfWord === formats ? items.pop() : `${formats}:`}${part}`)
          formatsOfWord = formats
        }
      }
    if (!('tagName' in node) || /^(script|style)$/.test(node.tagName)) return
    const tag = synonyms[node.tagName] ?? node.tagName
    const attrs = node.attrs
      .filter(({ name, value }) => value && /^(href|src|alt|title|start)$/.test(name))
      .map(({ name, value }) => `${name}=${unescape(encodeURI(value).replaceAll('%25', '%')).replaceAll('\n', ' ')}`)
    const name = [tag, ...attrs.sort()].join(' ')
    const isBlock = /^(h[1-6r]|blockquote|[ou]l|li|t[rdh]|pre|details|summary)$/.test(tag)
    const edge = isBlock ? ['¶', name, '¶'] : /^(p|div)$/.test(tag) ? ['¶'] : []
    const isMark = /^(em|strong|s|u|code|su[bp]|kbd|ins|mark|a href.*)$/.test(name) && !marks.includes('pre')
    const language = tag === 'code' && node.attrs.find(({ value }) => value.startsWith('language-'))?.value
    edge.forEach(add)
    if (tag === 'img' || tag === 'br' || language) add(`${formats} ${language || name}`)
    for (const child of node.childNodes) visit(child, tag === 'pre' ? [tag] : isMark ? [...marks, name] : marks)
    edge.forEach(add)
  }
  add('¶')
  for (const node of parseFragment(html).childNodes) visit(node, [])
  add('¶')
  return items
}
