// A TypeDoc plugin: addresses, navigation and page headers of the site.

import { readFileSync } from 'node:fs'
import { posix, relative } from 'node:path'
import { Comment, DefaultTheme, DefaultThemeRenderContext, JSX, KindRouter, PageEvent, ReflectionKind } from 'typedoc'
import { essentialsOf } from './links.mjs'
import { optionList } from './members.mjs'
import { heading, listsOf, listsOfGuide, renderLists } from './methods.mjs'
import { optionsOf } from './options.mjs'
import { entryOf, isCommon } from './reference.mjs'

export function siteTheme({ renderer }) {
  renderer.defineRouter('site', SiteRouter)
  renderer.defineTheme('site', SiteTheme)
  renderer.hooks.on(
    'content.end',
    context => context.page.url === 'index.html' && context.moduleReflection(context.model),
  )
  renderer.hooks.on('content.end', context => {
    const { model } = context
    return model.isDocument() && renderLists(context, listsOfGuide(model, pathOf(model)))
  })
  // TypeDoc opens every list of a topic.
  renderer.on(PageEvent.END, page => {
    page.contents = page.contents.replace(/ open(?=><summary [^>]*data-key="section-(Types|Low level)\b)/g, '')
  })
}

/**
 * TypeDoc reads a heading from its text tokens only, so code in it would be missing from anchors and the table of
 * contents.
 */
export function keepCodeInHeadings(parser) {
  parser.core.ruler.push('code-as-text', ({ tokens }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? []))
      if (token.type === 'code_inline') token.children = [{ type: 'text', content: token.content }]
  })
}

const pathOf = guide => relative('.', guide.project.files.getReflectionPath(guide)).replaceAll('\\', '/')

class SiteRouter extends KindRouter {
  getIdealBaseName(reflection) {
    if (reflection.isDocument()) return `guides/${pathOf(reflection).replace(/^docs\/|\.md$/g, '')}`
    const entry = entryOf.get(reflection)
    if (entry === undefined) return `reference/${reflection.name.toLowerCase().replaceAll(' ', '-')}`
    // Functions and types often differ only in case, which file systems may ignore.
    return `reference/${entry}/${this.directories.get(reflection.kind)}/${reflection.name}`
  }
}

class SiteTheme extends DefaultTheme {
  ContextClass = SiteContext

  buildNavigation(project) {
    const itemOf = (page, children) => ({ text: page.name, path: this.router.getFullUrl(page), children })
    const guideOf = path => project.documents.find(guide => pathOf(guide) === path)
    const sections = guideSections(project.documents.map(pathOf)).map(({ title, pages }) => ({
      text: title,
      children: pages.map(({ path, below }) =>
        itemOf(guideOf(path), below.length > 0 ? below.map(child => itemOf(guideOf(child))) : undefined),
      ),
    }))
    const reference = project.groups.map(({ title, children }) => ({
      text: title,
      children: children.map(topic => itemOf(topic)),
    }))
    const [start, ...rest] = sections
    return [start, { text: 'API reference', path: this.router.getFullUrl(project), children: reference }, ...rest]
  }
}

/**
 * Reads the sections of the navigation from the start page: each `###` heading, with the pages that it links. The other
 * pages of a folder go below `folder.md` or `folder/README.md`.
 */
function guideSections(paths) {
  const [, ...texts] = readFileSync('docs/README.md', 'utf8').split(/^### /m)
  const sections = texts.map(text => ({
    title: text.split('\n')[0],
    linked: [...text.matchAll(/\]\(([^)#]+\.md)\)/g)].map(([, link]) => posix.join('docs', link)),
  }))
  const unlinked = paths.filter(path => !sections.some(({ linked }) => linked.includes(path)))
  const below = index => unlinked.filter(path => posix.dirname(path) === index.replace(/(\/README)?\.md$/, ''))
  const placed = sections.flatMap(({ linked }) => linked.flatMap(below))
  const lost = unlinked.filter(path => !placed.includes(path))
  if (lost.length > 0) throw new Error(`Link these pages under a ### heading of docs/README.md: ${lost.join(', ')}.`)
  return sections.map(({ title, linked }) => ({ title, pages: linked.map(path => ({ path, below: below(path) })) }))
}

class SiteContext extends DefaultThemeRenderContext {
  constructor(...parts) {
    super(...parts)
    const { header, moduleReflection, typeDetailsIfUseful } = this
    if (this.model.kindOf(ReflectionKind.Function)) this.addListsToFunction()
    if (this.model.kindOf(ReflectionKind.Interface)) this.addListsToInterface()
    this.moduleReflection = owner => [
      this.page.url === 'modules.html' && this.displayParts(essentialsOf(owner).content),
      moduleReflection(owner),
    ]
    this.typeDetailsIfUseful = (owner, type) => {
      const options = optionsOf(owner)
      return options.length > 0 ? optionList(this, options) : typeDetailsIfUseful(owner, type)
    }
    this.header = page => JSX.createElement(JSX.Fragment, null, this.titleOf(page) ?? header(page), this.importOf(page))
    this.navigation = () =>
      JSX.createElement(
        'nav',
        { class: 'tsd-navigation' },
        JSX.createElement('ul', { class: 'tsd-small-nested-navigation', id: 'tsd-nav-container' }),
      )
  }

  /** The methods of a data type or guarantee follow its summary. Those of another result follow the options. */
  addListsToFunction() {
    const { commentSummary, memberSignatures } = this
    const lists = listsOf(this.model)
    if (lists.every(({ isResult }) => isResult)) {
      this.memberSignatures = owner => [memberSignatures(owner), renderLists(this, lists)]
      return
    }
    const [first] = this.model.signatures
    const textOf = ({ comment }) => Comment.combineDisplayParts(comment?.summary)
    this.commentSummary = owner => (textOf(owner) === textOf(first) ? undefined : commentSummary(owner))
    this.memberSignatures = owner => [
      commentSummary(first),
      renderLists(this, lists),
      JSX.createElement('section', null, heading(this, 'Signature'), memberSignatures(owner)),
    ]
  }

  /** A list with summaries is easier to read than TypeDoc's declaration and index. */
  addListsToInterface() {
    const lists = isCommon(this.model) ? [{ title: 'Overview', owner: this.model }] : listsOf(this.model)
    if (lists.length === 0) return
    this.reflectionPreview = () => renderLists(this, lists)
    this.index = () => undefined
  }

  /** Returns the title of a page that TypeDoc would name after the project or call a module. Guides have their own. */
  titleOf({ model }) {
    if (model.isDocument() || model.isProject()) return ''
    return model.kindOf(ReflectionKind.Module) ? JSX.createElement('h1', null, model.name) : undefined
  }

  importOf({ model }) {
    const entry = entryOf.get(model)
    if (entry === undefined) return undefined
    const keyword = model.kindOf(ReflectionKind.Interface | ReflectionKind.TypeAlias) ? 'import type' : 'import'
    const html = this.markdown([
      { kind: 'code', text: `\`\`\`ts\n${keyword} { ${model.name} } from '${entry}'\n\`\`\`` },
    ])
    return JSX.createElement(JSX.Raw, { html })
  }
}
