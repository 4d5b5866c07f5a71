/** Dispatches to a command, prints its help, and reports its errors. */

import { messageOf } from '../../core/base/error'
import { escapeControls } from '../../core/base/log-text'
import { type Question, questions } from '../../guarantees/planner/questions'
import { faultNames } from '../simulate/fault'
import { checkCommand } from './check-command'
import { checkers, models } from './checkers'
import { explainCommand } from './explain-command'
import { recommendCommand } from './recommend-command'
import { type ExitCode, exitCode, isUsersFault, type Shell, usageError } from './shell'
import { simulateCommand } from './simulate-command'
import { shownLines, table, wrapped } from './terminal'

const exits = `Exit codes
  0    no problems found
  1    a problem was found
  2    invalid options, or a module or file that cannot be read
  3    undecided: a check reached its limit, or had nothing to check
  130  stopped by Ctrl-C, with no problems found so far
`

const general = `Usage: npx meldkit <command> …

  simulate MODULE   searches the scenarios of a module for failing schedules
  check FILE…       checks recorded histories against a guarantee
  explain [MODULE]  predicts the latency, staleness and availability of guarantees
  recommend         asks about a field and recommends a guarantee and a type
  help COMMAND      shows the options of a command

  --help            shows this help
  --version         shows the version
  --debug           prints the stack trace of an error

${exits}`

const simulate = `Usage: npx meldkit simulate MODULE [options]

Runs the scenarios that MODULE exports (JavaScript or TypeScript), one seed at a time. Shrinks the first failing
schedule, prints it, and writes two files: an HTML timeline, and the schedule as JSON for --schedule.

  --seeds N        seeds per scenario (default: 1000; unlimited with --minutes)
  --from S         first seed (default: 1)
  --minutes M      total time limit, shared by all scenarios
  --seed S         runs only this seed
  --schedule FILE  replays a saved schedule
  --faults A,B     kinds of faults to inject, instead of the scenario's
  --export NAME    runs only this export, which may be \`default\`
  --out FOLDER     output folder (default: meldkit-report)
  --text           with --seed or --schedule: prints the run even if it passes
  --json           prints the result as JSON
  --debug          prints the stack trace of an error

Kinds of faults
${wrapped(faultNames.join(', '), 100, '  ')}

Node 22.18 and newer load TypeScript directly. Older versions need esbuild or tsx in your project.

${exits}`

const check = `Usage: npx meldkit check FILE… [options]

Checks each history against a guarantee; \`-\` is standard input. For each violation, writes an HTML page to open in a
browser.

  --guarantee G    guarantee to check (default: linearizable; strict-serializable for transactions)
  --model M        model of the objects (default: detected, if the operations leave no doubt)
  --initial JSON   initial value of registers (default: null), counters (default: 0) or a bank's balances
  --independent I  auto, yes, no: values are [key value] pairs, as in Jepsen's independent keys (default: auto)
  --strict-cas     a cas that fails without an error has seen another value (default: it only had no effect)
  --steps N        step limit of the search (default: 20000000)
  --format F       auto, jsonl, jepsen, porcupine (default: auto)
  --out FOLDER     output folder (default: meldkit-report)
  --json           prints the verdicts as JSON
  --debug          prints the stack trace of an error

Guarantees
${choices(checkers)}
Models
${choices(models)}
Transactions are operations called txn: a list of steps ["append", key, value] and ["r", key, list].

Formats
  jsonl      JSON objects, one per line or in an array: process, key, name, input, output, outcome, call, return
  jepsen     jepsen.log, history.txt or history.edn, also from Knossos, Elle and Maelstrom
  porcupine  EDN maps with :process, :type, :f, :key and :value

${exits}`

const explain = `Usage: npx meldkit explain [MODULE] [options]

Predicts latency, round trips, staleness, data loss in a crash, and behavior in a partition. MODULE exports
declarations, such as eventual(pnCounter()), or schemas. Without MODULE, compares all guarantees.

  --members N      number of members, or their names: fra,ams,nyc (default: 3)
  --latency MS     one-way latency between two locations (default: 20)
  --disk MS        duration of a disk write (default: 1)
  --up P           fraction of the time that a member is up (default: 0.99)
  --writers A,B    locations of the writers (default: the members)
  --readers A,B    locations of the readers (default: the members)
  --writes N       writes per second to the field (default: 1)
  --topology FILE  a JSON topology with links and distributions, instead of the options above
  --json           prints the predictions as JSON
  --debug          prints the stack trace of an error

${exits}`

const recommended = `Usage: npx meldkit recommend [options]

Asks about a field and recommends a declaration, with the reason and the next weaker and stronger guarantees. The exit
code is 1 when the answers contradict each other.

  --answers A  answers the questions without prompts: kind=set,lost=no,…
  --json       prints the advice as JSON
  --debug      prints the stack trace of an error

Questions
${questionTexts()}
${exits}`

function choices(rows: Readonly<Record<string, readonly [help: string, ...unknown[]]>>): string {
  return table(Object.entries(rows).map(([name, [help]]) => [`  ${name}`, help]))
}

function questionTexts(): string {
  const rows = Object.entries<Question>(questions).flatMap(([name, { ask, answers }]) => {
    const texts = Object.entries(answers).map(([answer, text]) => [`    ${answer}`, text])
    return [`  ${name}: ${ask}\n`, table(texts)]
  })
  return rows.join('')
}

const texts: Readonly<Record<string, string>> = { simulate, check, explain, recommend: recommended }

/** The text for a command; the general one if there is no such command. */
function helpText(command: string | undefined): string {
  return (command !== undefined && Object.hasOwn(texts, command) ? texts[command] : undefined) ?? general
}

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
        `There is no command ${name}. ` +
          `The commands are ${Object.keys(commands).join(', ')} and help. Run \`npx meldkit --help\`.`,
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
