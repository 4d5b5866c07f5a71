// Plays a story: runs its unindented lines, and records below each what it causes.

import { createInterpreter } from './commands'
import { createRecorder } from './recorder'

export interface Played {
  /** The story with a new recording. */
  readonly text: string
  /** The checks that have failed, with what they have found, and the errors of nodes. */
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
  function perform(line: string): void {
    const found = interpret(line)
    if (found !== undefined) failures.push(`${line}, but found: ${found}`)
  }
  for (const step of story.trimEnd().split(/\n(?! )/)) {
    const [line = '', ...oldLines] = step.split(`\n${indent}`)
    text.push(line)
    if (line === '' || line.startsWith('#')) continue
    if (line.startsWith('given ')) {
      line.slice('given '.length).split(', ').forEach(perform)
      recorder.world.settle()
      continue
    }
    const { length } = recorder.lines
    perform(line)
    const { lines, stray } = withComments(recorder.lines.slice(length), oldLines)
    text.push(...lines.map(each => indent + each))
    strayComments.push(...stray)
  }
  failures.push(...recorder.lines.filter(line => /^\S+ fails\b/.test(line)))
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
