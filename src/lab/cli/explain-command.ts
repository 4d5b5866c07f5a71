/** `meldkit explain`: predicts the behavior and cost of fields in a topology. */

import { compare, compareText, explainText } from '../../guarantees/planner/explain-text'
import type { Topology } from '../../guarantees/planner/topology'
import type { Guaranteed } from '../../schema/catalog'
import { guarantees } from '../../schema/catalog'
import { bounded } from '../../schema/fields/bounded'
import { causal } from '../../schema/fields/causal'
import { eventual } from '../../schema/fields/eventual'
import { quorum } from '../../schema/fields/quorum'
import { session } from '../../schema/fields/session'
import { strong } from '../../schema/fields/strong'
import { weak } from '../../schema/fields/weak'
import { pnCounter } from '../../types/pn-counter'
import { presence } from '../../types/presence'
import { register } from '../../types/register'
import { onlyFile, parseCommand, positiveNumber } from './arguments'
import { type ExitCode, exitCode } from './exit-code'
import type { Shell } from './shell'
import { messageOf, UsageError } from './usage-error'

type Data = Readonly<Record<string, Guaranteed>>

export async function explainCommand(args: readonly string[], shell: Shell): Promise<ExitCode> {
  const options = explainOptions(args)
  const { module, file } = options
  const topology = file === undefined ? options.topology : topologyOf(file, await shell.read(file))
  const data = module === undefined ? usual() : dataOf(await shell.load(module), module)
  const rows = compare(data, topology)
  if (options.json) {
    shell.out(`${JSON.stringify({ topology, data: rows }, null, 2)}\n`)
    return exitCode.ok
  }
  if (module !== undefined) for (const row of rows) shell.out(`${row.name}: ${explainText(row)}\n`)
  if (module === undefined || rows.length > 1) shell.out(compareText(rows))
  return exitCode.ok
}

/** One field of each guarantee that the planner has a model of. */
function usual(): Data {
  return {
    weak: weak(presence<string>()),
    eventual: eventual(pnCounter()),
    causal: causal(pnCounter()),
    session: session(pnCounter()),
    bounded: bounded(pnCounter(), { staleness: '5s' }),
    quorum: quorum(register(0)),
    strong: strong(register(0)),
  }
}

/** The declarations that a module exports, alone or in schemas, by name. */
function dataOf(exports: Readonly<Record<string, unknown>>, path: string): Data {
  const found: Record<string, Guaranteed> = {}
  for (const [name, value] of Object.entries(exports)) {
    if (isDatum(value)) found[name] = value
    else if (isSchema(value)) Object.assign(found, value)
  }
  if (Object.keys(found).length > 0) return found
  throw new UsageError(
    `${path} exports no declaration, such as eventual(pnCounter()), and no schema of them; it exports ${Object.keys(exports).join(', ') || 'nothing'}.`,
  )
}

function isDatum(value: unknown): value is Guaranteed {
  if (typeof value !== 'object' || value === null) return false
  const { guarantee, type } = value as { readonly guarantee?: unknown; readonly type?: unknown }
  return typeof guarantee === 'string' && Object.hasOwn(guarantees, guarantee) && typeof type === 'object'
}

function isSchema(value: unknown): value is Data {
  if (typeof value !== 'object' || value === null) return false
  const parts = Object.values(value)
  return parts.length > 0 && parts.every(isDatum)
}


export interface ExplainCommandOptions {
  /** The module with the declarations. Without it, all guarantees are compared. */
  readonly module: string | undefined
  /** A JSON file that replaces `topology`. */
  readonly file: string | undefined
  readonly topology: Topology
  readonly json: boolean
}

const types = {
  members: 'string',
  latency: 'string',
  disk: 'string',
  up: 'string',
  writers: 'string',
  readers: 'string',
  writes: 'string',
  topology: 'string',
  json: 'boolean',
  debug: 'boolean',
} as const

function explainOptions(args: readonly string[]): ExplainCommandOptions {
  const { values, files } = parseCommand('explain', args, types)
  const { members = '3', latency = '20', disk, up, writers, readers, writes, topology, json } = values
  const others = Object.keys(values).filter(name => name !== 'topology' && name !== 'json' && name !== 'debug')
  if (topology !== undefined && others.length > 0) {
    throw new UsageError(`--topology cannot be combined with --${others[0]}. Put the value in the topology file.`)
  }
  return {
    module: files.length === 0 ? undefined : onlyFile('explain', 'module', files),
    file: topology,
    topology: {
      members: membersOf(members),
      latency: positiveNumber('latency', latency),
      ...(disk !== undefined && { disk: positiveNumber('disk', disk) }),
      ...(up !== undefined && { up: positiveNumber('up', up) }),
      ...(writers !== undefined && { writers: namesOf(writers) }),
      ...(readers !== undefined && { readers: namesOf(readers) }),
      ...(writes !== undefined && { writesPerSecond: positiveNumber('writes', writes) }),
    },
    json: json === true,
  }
}

/** Checks only the outline. `explain` validates the values. */
function topologyOf(file: string, text: string): Topology {
  try {
    const topology: unknown = JSON.parse(text)
    if (typeof topology === 'object' && topology !== null && 'members' in topology && 'latency' in topology) {
      return topology as Topology
    }
  } catch (error) {
    throw new UsageError(`${file} is not valid JSON: ${messageOf(error)}.`, { cause: error })
  }
  throw new UsageError(`${file} is not a topology: expected at least "members", a list of names, and "latency", in ms.`)
}

/** Accepts a count or a list of names. */
function membersOf(text: string): readonly string[] {
  const count = Number(text)
  if (!Number.isInteger(count)) return namesOf(text)
  if (count < 1 || count > 64) throw new UsageError(`--members needs 1 to 64 members or their names, got ${count}.`)
  return Array.from({ length: count }, (_, at) => `m${at + 1}`)
}

function namesOf(text: string): readonly string[] {
  return text.split(',').map(name => name.trim())
}
