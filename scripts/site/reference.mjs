// A TypeDoc plugin: groups the exported names by topic instead of by entry point, and requires a comment and an example
// for each.

import { Comment, Converter, DeclarationReflection, ReflectionGroup, ReflectionKind } from 'typedoc'
import { entries } from '../entries.mjs'
import { areas, deprecated, topicOf } from './topics.mjs'

/** The entry point of each exported name, by its reflection. */
export const entryOf = new WeakMap()

const topicOfSection = new WeakMap()

/** Returns true for the names under "Start here" of their topic. */
export const isCommon = name => topicOfSection.get(name.parent)?.first?.includes(name.name) === true

/** Returns true for the names that only authors of protocols, adapters and data types need. */
export function isLowLevel(name) {
  const topic = topicOfSection.get(name.parent)
  return areas.Advanced.includes(topic) || topic.lowLevel?.test(subtopicOf(topic, name)) === true
}

/** Finds an exported name. `entry` is needed only if several entry points have it. */
export const exportNamed = (project, wanted, entry) =>
  project.children
    .flatMap(({ children }) => children ?? [])
    .find(name => name.name === wanted && (entry === undefined || entryOf.get(name) === entry))

/** A longer list needs subtopics. */
const listMax = 40

export function groupByTopic(app) {
  let sections
  // Runs after TypeDoc has removed the internal names and moved comments to signatures.
  const afterComments = -1000
  app.converter.on(
    Converter.EVENT_RESOLVE_BEGIN,
    ({ project }) => {
      sections = moveToSections(project, app.logger)
    },
    afterComments,
  )
  app.converter.on(Converter.EVENT_END, ({ project }) => {
    for (const { comment } of Object.values(project.reflections)) if (comment) showExamplesFirst(comment)
    const sectionsOf = topics => topics.map(topic => sections.get(topic))
    project.groups = Object.entries(areas).map(([title, topics]) => groupOf(project, title, sectionsOf(topics)))
    for (const [topic, section] of sections) {
      for (const name of section.children?.filter(name => subtopicOf(topic, name) === undefined) ?? [])
        app.logger.warn(`${topic.title}: "${originOf(name)}" has no subtopic in scripts/site/topics.mjs.`)
      section.groups = groupsOf(topic, section)
      for (const { title } of section.groups.filter(({ children }) => children.length > listMax))
        app.logger.warn(`${topic.title}: "${title}" has over ${listMax} names. Split it in scripts/site/topics.mjs.`)
    }
  })
}

/** Replaces the entry points with one section for each topic. Returns the sections by topic. */
function moveToSections(project, logger) {
  const entryModules = [...project.children]
  const topics = Object.values(areas).flat()
  const sections = new Map(topics.map(topic => [topic, addSection(project, topic)]))
  for (const [topic, section] of sections) topicOfSection.set(section, topic)
  for (const module of entryModules) {
    const entry = Object.keys(entries).find(name => entries[name] === sourceOf(module))
    for (const name of module.children?.filter(child => !child.isReference()) ?? []) {
      entryOf.set(name, entry)
      const topic = name.isDeprecated() ? deprecated : topicOf(originOf(name))
      if (topic === undefined) throw new Error(`${name.name} of ${entry} has no topic in scripts/site/topics.mjs.`)
      module.removeChild(name)
      name.parent = sections.get(topic)
      name.parent.addChild(name)
      const missing = missingOf(name)
      if (missing !== undefined) logger.warn(`${name.name} in ${sourceOf(name)} has no ${missing}.`)
    }
    // `removeReflection` would also remove the names that were moved.
    project.removeChild(module)
  }
  return sections
}

/** The subtopics of a short topic. */
const single = { Functions: /./ }

const subtopicOf = ({ subtopics = single }, name) =>
  Object.keys(subtopics).find(title => subtopics[title].test(originOf(name)))

/** Returns the lists of a topic's page: the common names, the other functions, and then the types. */
function groupsOf(topic, section) {
  const { first = [], subtopics = single, lowLevel } = topic
  const names = (section.children ?? []).toSorted((a, b) => a.name.localeCompare(b.name, 'en'))
  const isType = name => name.kindOf(ReflectionKind.Interface | ReflectionKind.TypeAlias)
  const namesIn = title => names.filter(name => subtopicOf(topic, name) === title)
  const usual = Object.keys(subtopics).filter(title => !lowLevel?.test(title))
  const rare = Object.keys(subtopics).filter(title => lowLevel?.test(title))
  const firstNames = first.flatMap(wanted => names.filter(({ name }) => name === wanted))
  return [
    groupOf(section, 'Start here', firstNames),
    ...usual.map(title =>
      groupOf(
        section,
        title,
        namesIn(title).filter(name => !isType(name)),
      ),
    ),
    ...usual.map(title =>
      groupOf(section, subtopics === single ? 'Types' : `Types: ${title}`, namesIn(title).filter(isType)),
    ),
    ...rare.map(title => groupOf(section, `Low level: ${title}`, namesIn(title))),
  ].filter(({ children }) => children.length > 0)
}

const groupOf = (owner, title, children) => Object.assign(new ReflectionGroup(title, owner), { children })

const originOf = name => `${entryOf.get(name)} ${sourceOf(name)} ${name.name}`

function addSection(project, { title, summary, guide }) {
  const section = new DeclarationReflection(title, ReflectionKind.Module, project)
  section.comment = new Comment([{ kind: 'text', text: `${summary}\n\nGuide: ${guide}` }])
  project.addChild(section)
  project.registerReflection(section, undefined, undefined)
  return section
}

const sourceOf = reflection => reflection.project.getSymbolIdFromReflection(reflection).packagePath

/** TypeDoc would show examples below the parameters. */
function showExamplesFirst(comment) {
  for (const { content } of comment.getTags('@example'))
    comment.summary.push({ kind: 'text', text: '\n\n' }, ...content)
  comment.removeTags('@example')
}

function commentsOf(name) {
  const signatures = [...name.getNonIndexSignatures(), ...(name.type?.declaration?.signatures ?? [])]
  return [name, ...signatures].flatMap(({ comment }) => comment ?? [])
}

function missingOf(name) {
  const comments = commentsOf(name)
  if (comments.length === 0) return 'comment'
  const isValue = name.kindOf(ReflectionKind.Function | ReflectionKind.Class | ReflectionKind.Variable)
  if (isValue && !name.isDeprecated() && !comments.some(comment => comment.getTag('@example'))) return 'example'
  return undefined
}
