/** Dispatches to a command and reports its errors. */

import { escapeControls } from '../../core/base/escape'
import { checkCommand } from './check-command'
import { type ExitCode, exitCode } from './exit-code'
import { explainCommand } from './explain-command'
import { helpText } from './help'
import { recommendCommand } from './recommend-command'
import type { Shell } from './shell'
import { simulateCommand } from './simulate-command'
import { shownLines } from './text'
import { isUsersFault, messageOf, usageError } from './usage-error'

const commands: Readonly<Record<string, (args: readonly string[], shell: Shell) => Promise<ExitCode>>> = {
  simulate: simulateCommand,
  check: checkCommand,
  explain: explainCommand,
  recommend: recommendCommand,
}

/** Runs the arguments after `npx meldkit`, and returns the exit code. */
export async function command(args: readonly string[], given: Shell, version: () => string): Promise<ExitCode> {
  const [name, ...rest] = args
  const shell: Shell = { ...given, out: text => given.out(shownLines(text)) }
  try {
    if (name === '--version' || name === '-v') return print(shell, `${version()}\n`)
    if (name === 'help' || name === '--help' || name === '-h') return print(shell, helpText(rest[0]))
    if (name === undefined) {
      shell.err(helpText(undefined))
      return exitCode.usage
    }
    const run = Object.hasOwn(commands, name) ? commands[name] : undefined
    if (run === undefined) {
      usageError(
        `There is no command ${name}. The commands are ${Object.keys(commands).join(', ')} and help. Run \`npx meldkit --help\`.`,
      )
    }
    if (rest.includes('--help') || rest.includes('-h')) return print(shell, helpText(name))
    return await run(rest, shell)
  } catch (error) {
    shell.err(errorReport(error, args.includes('--debug')))
    return exitCode.usage
  }
}

function print(shell: Shell, text: string): ExitCode {
  shell.out(text)
  return exitCode.ok
}

/** Formats an error as one line, or with its stack trace for `--debug`. */
export function errorReport(error: unknown, debug: boolean): string {
  const own = isUsersFault(error)
  const name = error instanceof Error && !own && error.name !== 'Error' ? `${error.name}: ` : ''
  const message = own ? escapeControls(messageOf(error)) : messageOf(error)
  const line = `meldkit: ${name}${message}${own || debug ? '' : ' (Use --debug for the stack trace.)'}\n`
  if (!debug || !(error instanceof Error)) return shownLines(line)
  const cause = error.cause instanceof Error ? `${error.cause.stack}\n` : ''
  return shownLines(`${line}${error.stack}\n${cause}`)
}
