// A TypeDoc plugin: groups the exported names by task instead of by entry point, and requires a comment and an example for each.

import { Comment, CommentTag, Converter, DeclarationReflection, ReflectionKind } from 'typedoc'
import { entries } from '../entries.mjs'
import { deprecated, taskOf, tasks } from './tasks.mjs'

/** The entry point of each exported name, by its reflection. */
export const entryOf = new WeakMap()

export function groupByTask(app) {
  // Runs after TypeDoc has removed the internal names and moved comments to signatures.
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => regroup(project, app.logger), -1000)
  app.converter.on(Converter.EVENT_END, ({ project }) => {
    for (const { comment } of Object.values(project.reflections)) if (comment) showExamplesFirst(comment)
    // The front page of the reference lists the tasks only. TypeDoc shows no heading for the title "None".
    project.groups = project.groups.filter(({ title }) => title === 'Modules')
    project.groups[0].title = 'None'
  })
}

function regroup(project, logger) {
  const entryModules = [...project.children]
  const sections = new Map([...tasks, deprecated].map(task => [task, addSection(project, task)]))
  for (const module of entryModules) {
    const entry = Object.keys(entries).find(name => entries[name] === sourceOf(module))
    for (const name of module.children?.filter(child => !child.isReference()) ?? []) {
      const task = name.isDeprecated() ? deprecated : taskOf(entry, sourceOf(name))
      if (task === undefined) throw new Error(`${name.name} of ${entry} has no task in scripts/site/tasks.mjs.`)
      module.removeChild(name)
      name.parent = sections.get(task)
      name.parent.addChild(name)
      entryOf.set(name, entry)
      const missing = missingOf(name)
      if (missing !== undefined) logger.warn(`${name.name} in ${sourceOf(name)} has no ${missing}.`)
      if (task.first?.includes(name.name)) setGroup(name, 'Start here')
      else if (name.kindOf(ReflectionKind.Interface | ReflectionKind.TypeAlias)) setGroup(name, 'Types')
    }
    // `removeReflection` would also remove the names that were moved.
    project.removeChild(module)
  }
}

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

const setGroup = (name, text) => commentsOf(name)[0]?.blockTags.push(new CommentTag('@group', [{ kind: 'text', text }]))

function missingOf(name) {
  const comments = commentsOf(name)
  if (comments.length === 0) return 'comment'
  const isValue = name.kindOf(ReflectionKind.Function | ReflectionKind.Class | ReflectionKind.Variable)
  if (isValue && !name.isDeprecated() && !comments.some(comment => comment.getTag('@example'))) return 'example'
  return undefined
}
