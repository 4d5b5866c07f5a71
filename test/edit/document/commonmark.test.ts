// The examples of the CommonMark specification, by John MacFarlane (CC BY-SA 4.0), from the package commonmark-spec.
// @module-tag slow
// @module-tag long

// @ts-expect-error The package has no types.
import spec from 'commonmark-spec'
import markdownIt from 'markdown-it'
import { getHtml } from 'meldkit/document/html'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { expect, test } from 'vitest'
import { meaningOf } from './meaning'
import { pageOf } from './support'

/** These have raw HTML that a document cannot hold. Most are unknown or unclosed tags, which stay text. */
const changed = [
  148, 171, 187, 191, 201, 344, 476, 477, 491, 494, 524, 536, 613, 614, 615, 616, 617, 623, 627, 628, 629, 630, 631,
  642, 643,
]

/** Only Markdown keeps the unusual names of their languages. */
const changedInHtml = [34, 144]

test('the examples of CommonMark keep their meaning, and a second round trip changes nothing', async () => {
  const plain = markdownIt('commonmark').enable(['table', 'strikethrough'])
  expect(spec.tests).toHaveLength(652)
  for (const { number, markdown, html } of spec.tests) {
    const page = await pageOf(markdown.replaceAll('→', '\t'))
    const meaning = meaningOf(html.replaceAll('→', '\t'))
    const written = getMarkdown(page)
    const name = `example ${number}`
    expect.soft(setMarkdown(page, written).operation, name).toBeUndefined()
    if (changed.includes(number)) expect.soft(meaningOf(plain.render(written)), name).not.toEqual(meaning)
    else {
      expect.soft(meaningOf(plain.render(written)), name).toEqual(meaning)
      if (!changedInHtml.includes(number)) expect.soft(meaningOf(getHtml(page)), name).toEqual(meaning)
    }
  }
})
