// A TypeDoc plugin: replaces TypeDoc's search, which finds only whole pages and cannot rank a query of several words.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { IndexEvent, PageEvent, ReflectionKind, RendererEvent } from 'typedoc'
import { essentialsOf } from './links.mjs'
import { listsOf } from './methods.mjs'
import { contentOf } from './page-content.mjs'
import { entryOf, isCommon, isLowLevel } from './reference.mjs'

export function searchSections({ renderer }) {
  const sections = []
  let everyday
  renderer.on(RendererEvent.BEGIN, ({ project }) => {
    everyday = everydayNames(project)
  })
  renderer.on(IndexEvent.PREPARE_INDEX, index => index.searchResults.splice(0))
  renderer.on(PageEvent.END, page => sections.push(...sectionsOf(page, everyday)))
  renderer.on(RendererEvent.END, ({ outputDirectory }) => {
    const assets = join(outputDirectory, 'assets')
    // A script instead of JSON, so that the site also works without a server.
    writeFileSync(join(assets, 'sections.js'), `globalThis.sections = ${JSON.stringify(withoutCopies(sections))}`)
    buildSync({
      bundle: true,
      minify: true,
      entryPoints: ['scripts/site/search-box.js'],
      outfile: join(assets, 'search.js'),
    })
  })
}

/** Returns the essentials, the first names of each topic, and the types that have their methods. */
function everydayNames(project) {
  const essentials = essentialsOf(project).content.flatMap(({ target }) => (entryOf.has(target) ? target : []))
  const names = [...essentials, ...project.children.flatMap(({ children = [] }) => children.filter(isCommon))]
  return new Set([...names, ...names.flatMap(listsOf).map(({ owner }) => owner)])
}

/** Keeps one of the sections that read the same, such as a method that several types inherit. */
function withoutCopies(sections) {
  const leastFirst = sections.toSorted((a, b) => a.boost - b.boost)
  return [...new Map(leastFirst.map(section => [`${section.title} ${section.text}`, section])).values()]
}

/**
 * Splits a guide at its headings, and a reference page at its members. Lists that repeat other pages are left out.
 */
function sectionsOf({ model, url, contents }, everyday) {
  const entry = entryOf.get(model)
  if (!model.isDocument() && entry === undefined) return []
  const heading =
    entry === undefined
      ? /<h[23] id="([^"]+)"[^>]*>(.*?)<\/h[23]>/
      : /<h3 class="tsd-anchor-link[^"]*" id="([^"]+)">(.*?)<\/h3>/
  const [introduction, ...rest] = contentOf(contents)
    .replace(/<aside .*?<\/aside>/gs, '')
    .split(heading)
  const boost = model.isDocument() ? guideBoost(url) : nameBoost(model, everyday)
  const sectionOf = (url, title, parent, html) => {
    const text = plainText(entry === undefined ? html : paragraphsOf(html).join(' '))
    const [firstSentence] = plainText(paragraphsOf(html)[0] ?? '').split(/(?<=[.?]) /)
    return { url, title, parent, summary: firstSentence, text, boost }
  }
  const found = [sectionOf(url, model.name, entry ?? 'Guide', introduction)]
  for (let at = 0; at < rest.length; at += 3) {
    const [anchor, title, body] = rest.slice(at, at + 3)
    const section = sectionOf(`${url}#${anchor}`, plainText(title), model.name, body)
    found.push({ ...section, boost: boost * (model.isDocument() ? 0.9 : 0.75) })
  }
  return found.filter(({ title }) => !title.includes('~'))
}

function guideBoost(url) {
  if (/internals|CHANGELOG|CONTRIBUTING|benchmarks\//.test(url)) return 0.3
  if (url.includes('upgrading')) return 0.6
  if (/errors|glossary|flights/.test(url)) return 0.8
  return /guides\/(store|getting-started)\./.test(url) ? 1.15 : 1
}

function nameBoost(name, everyday) {
  if (isLowLevel(name)) return 0.25
  if (everyday.has(name)) return 0.95
  return name.kindOf(ReflectionKind.Function) ? 0.75 : 0.6
}

/** Returns the paragraphs, without signatures and examples. */
const paragraphsOf = html => html.match(/<p>.*?<\/p>/gs) ?? []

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
