/** `meldkit explain`: predicts the behavior and cost of fields in a topology. */

import { messageOf } from '../../core/base/error'
import { compare, compareText, explainText } from '../../guarantees/planner/explain-text'
import type { Topology } from '../../guarantees/planner/topology'
import { type Guaranteed, guarantees } from '../../schema/catalog'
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
import { defined, isObject, times } from '../check/collections'
import { commaList, onlyFile, optional, parseCommand, positiveNumber } from './arguments'
import { type ExitCode, exitCode, type Shell, usageError } from './shell'
import { prettyJson } from './terminal'

type Fields = Readonly<Record<string, Guaranteed>>

export async function explainCommand(args: readonly string[], shell: Shell): Promise<ExitCode> {
  const [{ topology: file, json, ...values }, files] = parseCommand('explain', args, optionNames)
  const other = Object.keys(values).find(name => name !== 'debug')
  if (file !== undefined && other)
    usageError(`--topology cannot be combined with --${other}. Put the value in the topology file.`)
  const module = files.length === 0 ? undefined : onlyFile('explain', 'module', files)
  const topology = file === undefined ? topologyFromOptions(values) : topologyOf(file, await shell.read(file))
  const rows = compare(
    module === undefined ? sampleFields() : exportedFields(await shell.load(module), module),
    topology,
  )
  if (json) shell.out(prettyJson({ topology, data: rows }))
  else {
    if (module !== undefined) for (const row of rows) shell.out(`${row.name}: ${explainText(row)}\n`)
    if (module === undefined || rows.length > 1) shell.out(compareText(rows))
  }
  return exitCode.ok
}

/** One field of each guarantee that the planner has a model of. */
function sampleFields(): Fields {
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
function exportedFields(exports: Readonly<Record<string, unknown>>, path: string): Fields {
  const found: Record<string, Guaranteed> = {}
  for (const [name, value] of Object.entries(exports)) {
    if (isField(value)) found[name] = value
    else if (isSchema(value)) Object.assign(found, value)
  }
  if (Object.keys(found).length > 0) return found
  usageError(
    `${path} exports no declaration, such as eventual(pnCounter()), and no schema of them; ` +
      `it exports ${Object.keys(exports).join(', ') || 'nothing'}.`,
  )
}

function isField(value: unknown): value is Guaranteed {
  if (!isObject(value)) return false
  const { guarantee, type } = value
  return typeof guarantee === 'string' && Object.hasOwn(guarantees, guarantee) && typeof type === 'object'
}

function isSchema(value: unknown): value is Fields {
  if (!isObject(value)) return false
  const parts = Object.values(value)
  return parts.length > 0 && parts.every(isField)
}

const optionNames = ['members', 'latency', 'disk', 'up', 'writers', 'readers', 'writes', 'topology'] as const

function topologyFromOptions(values: Partial<Record<string, string>>): Topology {
  const number = (name: string) => optional(values[name], text => positiveNumber(name, text))
  return {
    members: membersOf(values.members ?? '3'),
    latency: number('latency') ?? 20,
    ...defined({
      disk: number('disk'),
      up: number('up'),
      writers: optional(values.writers, commaList),
      readers: optional(values.readers, commaList),
      writesPerSecond: number('writes'),
    }),
  }
}

/** Checks only the overall structure. `explain` validates the values. */
function topologyOf(file: string, text: string): Topology {
  try {
    const topology: unknown = JSON.parse(text)
    if (isObject(topology) && 'members' in topology && 'latency' in topology) {
      return topology as unknown as Topology
    }
  } catch (error) {
    usageError(`${file} is not valid JSON: ${messageOf(error)}.`, error)
  }
  usageError(`${file} is not a topology: expected at least "members", a list of names, and "latency", in ms.`)
}

/** Accepts a count or a list of names. */
function membersOf(text: string): readonly string[] {
  const count = Number(text)
  if (!Number.isInteger(count)) return commaList(text)
  if (count < 1 || count > 64) usageError(`--members needs 1 to 64 members or their names, got ${count}.`)
  return times(count, at => `m${at + 1}`)
}
