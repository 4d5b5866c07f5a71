// Finds the functions that are named like a question, and have an effect on the step of a node.

import ts from 'typescript'
import { place, type Source, walk } from './source'

const question = /^(is|has|can|may|must|should|needs|lacks|awaits|serves|rejects|refuses|accepts|takes)([A-Z]|$)/

/** An assignment to the step's context, or a new effect. */
const effect = /\bcontext(\.\w+|\[\w+\]) (\?\?|\|\|)?= |\beffects\.push\(/

/** A call that passes the step on. */
const call = /(?<![.\w])(\w+)(?:<\w+>)?\((?:context|inbound|outbound)\b/g

interface Declared {
  readonly name: string
  readonly body: string
  readonly at: string
}

/** Follows calls by name, so two functions with one name share their effects. */
export function questionsWithEffects(files: readonly Source[]): string[] {
  const functions = files.flatMap(functionsIn)
  const acting = new Set<string>()
  const acts = ({ body }: Declared) =>
    effect.test(body) || [...body.matchAll(call)].some(([, name]) => acting.has(name as string))
  for (let known = -1; known < acting.size; ) {
    known = acting.size
    for (const { name } of functions.filter(acts)) acting.add(name)
  }
  return functions.filter(each => question.test(each.name) && acts(each)).map(({ at, name }) => `${at}: ${name}`)
}

function functionsIn(file: Source): Declared[] {
  const found: Declared[] = []
  walk(file.tree, node => {
    const isValue = ts.isVariableDeclaration(node) || ts.isPropertyAssignment(node)
    if (!isValue && !ts.isFunctionDeclaration(node) && !ts.isMethodDeclaration(node)) return undefined
    const value = isValue ? node.initializer : node
    if (node.name && value && ts.isFunctionLike(value))
      found.push({ name: node.name.getText(file.tree), body: value.getText(file.tree), at: place(file, node) })
    return undefined
  })
  return found
}
