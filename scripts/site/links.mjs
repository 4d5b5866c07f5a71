// A TypeDoc plugin: links comments to the guides that they name, and guides to the names that they mention.

import { Converter, ReflectionKind } from 'typedoc'
import { entryOf, exportNamed } from './reference.mjs'

export function linkGuidesAndNames(app) {
  app.converter.on(Converter.EVENT_RESOLVE_END, ({ project }) => {
    for (const guide of project.documents) guide.name = titleOf(guide)
    linkEssentials(project)
    const names = linkableNames(project)
    for (const reflection of Object.values(project.reflections)) {
      if (reflection.isDocument()) reflection.content = linkNames(reflection.content, names)
      const { comment } = reflection
      if (comment === undefined) continue
      const link = parts => parts.flatMap(part => linkGuides(part, project))
      comment.summary = link(comment.summary)
      for (const tag of comment.blockTags) tag.content = link(tag.content)
    }
  })
}

export const essentialsOf = project => project.documents.find(({ name }) => name === 'Essentials')

/** The types of the objects whose methods the page of essentials names. */
const owners = { store: ['Store'], field: ['LocalHandle', 'LocalRows'] }

/** Links the name in each row of the essentials. Its entry point follows it, unless it is a method. */
function linkEssentials(project) {
  const page = essentialsOf(project)
  page.content = page.content.map((part, at, parts) => {
    if (part.kind !== 'code' || !parts[at - 1].text.endsWith('\n| ')) return part
    const text = part.text.slice(1, -1)
    const [name, method] = text.split('.')
    const target =
      method === undefined
        ? exportNamed(project, name, /<small>(.*?)</.exec(parts[at + 1].text)?.[1] ?? 'meldkit')
        : owners[name].map(owner => exportNamed(project, owner).getChildByName(method)).find(Boolean)
    if (target === undefined) throw new Error(`docs/essentials.md names ${text}, which its entry point lacks.`)
    return { kind: 'inline-tag', tag: '@linkcode', text, target }
  })
}

const titleOf = ({ content }) => /^# (.*)/m.exec(content.map(({ text }) => text).join(''))[1].replaceAll('`', '')

/**
 * Turns each path such as `docs/store.md#names` into a link with the title of the page. TypeDoc checks the anchor.
 */
function linkGuides(part, project) {
  if (part.kind !== 'text') return [part]
  return part.text.split(/(\bdocs\/[\w/-]+\.md(?:#[\w-]+)?)/).flatMap((text, at) => {
    if (at % 2 === 0) return [{ kind: 'text', text }]
    const { target, anchor } = project.files.registerAbsolute(`${process.cwd().replaceAll('\\', '/')}/${text}`)
    const guide = project.files.resolve(target, project)
    if (typeof guide !== 'object') throw new Error(`A comment links to ${text}, which does not exist.`)
    const link = { kind: 'relative-link', text, target, targetAnchor: anchor }
    return [{ kind: 'text', text: `[${guide.name}](` }, link, { kind: 'text', text: ')' }]
  })
}

/** Leaves out names that occur twice, and lower-case words such as `text`, which are also options and methods. */
function linkableNames(project) {
  const names = project.getReflectionsByKind(ReflectionKind.SomeExport).filter(name => entryOf.has(name))
  const isUnique = one => names.every(other => other === one || other.name !== one.name)
  return new Map(names.filter(one => /[A-Z]/.test(one.name) && isUnique(one)).map(one => [`\`${one.name}\``, one]))
}

/** Links the first mention of each name, unless it is in a heading or a link. */
function linkNames(parts, names) {
  const linked = new Set()
  let line = ''
  return parts.map(part => {
    const target = part.kind === 'code' && !/^#|\[[^\]]*$/.test(line) ? names.get(part.text) : undefined
    line = (line + part.text).split('\n').at(-1)
    if (target === undefined || linked.has(target)) return part
    linked.add(target)
    return { kind: 'inline-tag', tag: '@linkcode', text: target.name, target }
  })
}
