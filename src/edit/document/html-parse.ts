/**
 * Parses HTML, and stops as soon as it is beyond a limit.
 */

import { type DefaultTreeAdapterMap, defaultTreeAdapter, type ParserOptions, parse } from 'parse5'
import { checkDepth, counterOf, repeatCounter, sizeOf } from './limits'

/** Leaves room for wrappers around the 100 containers that a block may have. */
const depthMax = 400

/** Returns the tree of a whole page. `name` is that of the document, for errors. */
export function parseHtml(
  name: string,
  html: string,
  options: ParserOptions<DefaultTreeAdapterMap> = {},
): DefaultTreeAdapterMap['document'] {
  const countElements = counterOf(name, 'elements')
  const countReopened = counterOf(name, 'reopened', html.length)
  const countRepeated = repeatCounter(name, html.length)
  const seen = new Set<object>()
  let depth = 0
  const treeAdapter: typeof defaultTreeAdapter = {
    ...defaultTreeAdapter,
    createElement(tag, namespace, attrs) {
      countElements(1)
      // An unclosed <b> or <a> is opened again in every later block, with the same array of attributes.
      if (seen.has(attrs)) {
        countReopened(1)
        countRepeated(sizeOf(attrs))
      }
      seen.add(attrs)
      return defaultTreeAdapter.createElement(tag, namespace, attrs)
    },
    // The parser takes quadratic time for deep nesting.
    onItemPush: () => checkDepth(name, ++depth, depthMax),
    onItemPop: () => void depth--,
  }
  return parse(html, { ...options, treeAdapter })
}
