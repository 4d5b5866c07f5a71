// Plays a story: runs its unindented lines, and records below each what it causes.

import { createInterpreter } from './commands'
import { createRecorder } from './recorder'

export interface Played {
  /** The story with a new recording. */
  readonly text: string
  /** The `should` lines that have failed, with what they have found. */
  readonly failures: readonly string[]
  /** The comments whose recorded lines no longer appear. */
  readonly strayComments: readonly string[]
}

const indent = '    '

export function play(story: string): Played {
  const recorder = createRecorder()
  const interpret = createInterpreter(recorder)
  const text: string[] = []
  const failures: string[] = []
  const strayComments: string[] = []
  for (const step of story.trimEnd().split(/\n(?! )/)) {
    const [line = '', ...oldLines] = step.split(`\n${indent}`)
    text.push(line)
    if (line === '' || line.startsWith('#')) continue
    if (line.startsWith('given ')) {
      for (const event of line.slice('given '.length).split(', ')) interpret(event)
      recorder.world.settle()
      continue
    }
    const { length } = recorder.lines
    const found = interpret(line)
    if (found !== undefined) failures.push(`${line}, but found: ${found}`)
    const { lines, stray } = withComments(recorder.lines.slice(length), oldLines)
    text.push(...lines.map(each => indent + each))
    strayComments.push(...stray)
  }
  return { text: `${text.join('\n')}\n`, failures, strayComments }
}

/** Copies each comment of the old recording to the line that it stood above. */
function withComments(newLines: readonly string[], oldLines: readonly string[]) {
  const rest = [...newLines]
  const lines: string[] = []
  const stray: string[] = []
  let comments: string[] = []
  for (const line of oldLines) {
    if (line.startsWith('#')) {
      comments.push(line)
      continue
    }
    if (comments.length === 0) continue
    const at = rest.indexOf(line)
    if (at < 0) stray.push(...comments)
    else lines.push(...rest.splice(0, at), ...comments, rest.shift()!)
    comments = []
  }
  return { lines: [...lines, ...rest], stray: [...stray, ...comments] }
}
