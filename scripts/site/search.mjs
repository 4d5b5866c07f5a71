// A TypeDoc plugin: replaces TypeDoc's search, which finds only whole pages and cannot rank a query of several words.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { IndexEvent, PageEvent, ReflectionKind, RendererEvent } from 'typedoc'
import { contentOf } from './page-content.mjs'
import { entryOf } from './reference.mjs'

export function searchSections({ renderer }) {
  const sections = []
  renderer.on(IndexEvent.PREPARE_INDEX, index => index.searchResults.splice(0))
  renderer.on(PageEvent.END, page => sections.push(...sectionsOf(page)))
  renderer.on(RendererEvent.END, ({ outputDirectory }) => {
    const assets = join(outputDirectory, 'assets')
    // A script instead of JSON, so that the site also works without a server.
    writeFileSync(join(assets, 'sections.js'), `globalThis.sections = ${JSON.stringify(sections)}`)
    buildSync({
      bundle: true,
      minify: true,
      entryPoints: ['scripts/site/search-box.js'],
      outfile: join(assets, 'search.js'),
    })
  })
}

/**
 * Splits a guide at its headings, and a reference page at its members. Pages that only list other pages are left out.
 */
function sectionsOf({ model, url, contents }) {
  const entry = entryOf.get(model)
  if (!model.isDocument() && entry === undefined) return []
  const heading =
    entry === undefined
      ? /<h[23] id="([^"]+)"[^>]*>(.*?)<\/h[23]>/
      : /<h3 class="tsd-anchor-link[^"]*" id="([^"]+)">(.*?)<\/h3>/
  const [introduction, ...rest] = contentOf(contents).split(heading)
  const boost = boostOf(model, url)
  const textOf = part => plainText(entry === undefined ? part : commentsIn(part))
  const found = [{ url, title: model.name, parent: entry ?? 'Guide', text: textOf(introduction), boost }]
  for (let at = 0; at < rest.length; at += 3) {
    const [anchor, title, body] = rest.slice(at, at + 3)
    const section = { url: `${url}#${anchor}`, title: plainText(title), parent: model.name, text: textOf(body) }
    found.push({ ...section, boost: boost / 2 })
  }
  return found
}

function boostOf(model, url) {
  if (model.isDocument()) return /internals|CHANGELOG|CONTRIBUTING|benchmarks/.test(url) ? 0.5 : 2
  if (model.isDeprecated()) return 0.3
  return model.kindOf(ReflectionKind.Function) ? 1 : 0.6
}

/** Returns the paragraphs of a reference page, without its signatures and examples. */
const commentsIn = html => html.match(/<p>.*?<\/p>/gs)?.join(' ') ?? ''

const entities = { lt: '<', gt: '>', amp: '&', quot: '"', '#39': "'" }
const plainText = html =>
  html
    .replace(
      /<(h1|button|code class="tsd-tag")[ >].*?<\/(h1|button|code)>|<!--.*?-->|<\/?(span|wbr|code|a)\b[^>]*>/gs,
      '',
    )
    .replace(/<[^>]*>/g, ' ')
    .replace(/&(lt|gt|amp|quot|#39);/g, (_, name) => entities[name])
    .replace(/\s+/g, ' ')
    .trim()
