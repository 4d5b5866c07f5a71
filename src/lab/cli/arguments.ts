/** Parses and validates command-line arguments. */

import { type ParseArgsConfig, parseArgs } from 'node:util'
import { messageOf } from '../../core/base/error'
import { isCount } from '../check/collections'
import { countText } from '../check/report-text'
import { usageError } from './shell'

/** Parses the arguments after the command's name. `names` take a value and `flags` do not. */
export function parseCommand<Name extends string, Flag extends string = never>(
  command: string,
  args: readonly string[],
  names: readonly Name[],
  flags: readonly Flag[] = [],
): readonly [values: Partial<Record<Name, string> & Record<Flag | 'json', true>>, files: readonly string[]] {
  const options: NonNullable<ParseArgsConfig['options']> = {}
  for (const name of names) options[name] = { type: 'string' }
  for (const name of [...flags, 'json', 'debug']) options[name] = { type: 'boolean' }
  try {
    const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true })
    return [values as never, positionals]
  } catch (error) {
    usageError(`${parseProblem(messageOf(error), options)} Run \`npx meldkit help ${command}\` for all options.`)
  }
}

/** Shortens Node's message to one sentence, and suggests a similar option. */
function parseProblem(message: string, options: object): string {
  const unknown = /^Unknown option '(-+)([^']*)'/.exec(message)
  if (unknown === null) return message.split(/(?<=\.)\s/)[0]!.replace(/\.?$/, '.')
  const [, dashes, name] = unknown as unknown as [string, string, string]
  const near = Object.keys(options).find(known => known.startsWith(name) || isNear(name, known))
  return `There is no option ${dashes}${name}${near === undefined ? '.' : `; did you mean --${near}?`}`
}

/** True if the edit distance is at most 1. */
function isNear(a: string, b: string): boolean {
  let same = 0
  while (same < a.length && a[same] === b[same]) same++
  const restA = a.slice(same)
  const restB = b.slice(same)
  return restA.slice(1) === restB || restA === restB.slice(1) || restA.slice(1) === restB.slice(1)
}

function badValue(option: string, expected: string, text: string): never {
  usageError(`--${option} needs ${expected}, got ${JSON.stringify(text)}.`)
}

export function wholeNumber(option: string, text: string, min: number): number {
  const value = Number(text.replaceAll('_', ''))
  const isValid = text.trim() !== '' && isCount(value) && value >= min
  return isValid ? value : badValue(option, `a whole number of at least ${min}`, text)
}

export function positiveNumber(option: string, text: string): number {
  const value = Number(text)
  return Number.isFinite(value) && value > 0 ? value : badValue(option, 'a number above 0', text)
}

export function oneOf<Word extends string>(option: string, text: string, words: readonly Word[]): Word {
  return words.find(word => word === text) ?? badValue(option, `one of ${words.join(', ')}`, text)
}

export const commaList = (text: string): readonly string[] => text.split(',').map(item => item.trim())

/** Parses an option that has no default. */
export function optional<Value>(text: string | undefined, parse: (text: string) => Value): Value | undefined {
  return text === undefined ? undefined : parse(text)
}

export function onlyFile(command: string, what: string, files: readonly string[]): string {
  const [file, ...more] = files
  if (file === undefined || more.length > 0) {
    usageError(
      `meldkit ${command} needs one ${what}, got ${countText(files.length, 'argument')}` +
        `${more.length > 0 ? `: ${files.join(' ')}` : ''}. Run \`npx meldkit help ${command}\` for its usage.`,
    )
  }
  return file
}
