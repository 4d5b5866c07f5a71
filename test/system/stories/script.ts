// Runs a script of events, and returns it with the messages, writes and visible changes that each line causes.

import type { CausalContext } from '../../../src/clocks/causal-context'
import { shownOf } from '../../../src/protocol/kernel/outbox-context'
import { countPending } from '../../../src/protocol/outbox/client/queries'
import { countUnsaved } from '../../../src/protocol/outbox/client/unsaved'
import type { NodeEffect, NodeMessage, NodeState } from '../../protocol/support/full-node'
import { carriedBy } from './messages'
import { createWorld, Doc, of, server, type World } from './world'

type Command = (world: World, ...words: string[]) => unknown
const commands: readonly (readonly [RegExp, Command])[] = [
  [/^(\w+) (?:starts|crashes and restarts)$/, (world, name) => world.start(name)],
  [/^(\w+) connects$/, (world, name) => world.connect(name)],
  [/^(\w+) disconnects$/, (world, name) => world.disconnect(name)],
  [
    /^(\w+) sets (\w+)\.(\w+)$/,
    (world, name, map, key) => world.change(name, edit => edit[map as 'cells'].set(key, name)),
  ],
  [
    /^(\w+) sets (\d+) cells of (\d+) bytes$/,
    (world, name, count, bytes) => {
      for (let at = 0; at < +count; at++) world.change(name, edit => edit.cells.set(`k${at}`, 'x'.repeat(+bytes)))
    },
  ],
  [
    /^(\w+) types "(.*)" at (\d+)( and sets locked)?$/,
    (world, name, text, at, isLocked) =>
      world.change(name, edit => [edit.note.insert(+at, text), isLocked && edit.locked.set('x', name)]),
  ],
  [/^(\w+) may only read$/, (world, name) => world.rules.readers.add(name)],
  [/^the lock (ends|begins)$/, (world, word) => Object.assign(world.rules, { isLocked: word === 'begins' })],
  [/^the clock of (\w+) is (\d+) s ahead$/, (world, name, s) => world.rules.skewMs.set(name, 1000 * +s)],
  [/^the disk of (\w+) stalls$/, (world, name) => world.stalled.add(name)],
  [/^the disk of (\w+) resumes$/, (world, name) => world.stalled.delete(name)],
  [/^one message from (\w+) reaches (\w+)$/, (world, from, to) => world.deliver(from, to)],
  [/^all settles$/, world => world.settle()],
]

export function runScript(script: string): string {
  const output: string[] = []
  const shown = new Map<string, string>()
  const writers: string[] = []
  const world = createWorld((name, _, effects) => {
    const { state } = world.hosts.get(name)!
    for (const line of effects.flatMap(effect => describeEffect(name, effect, state))) output.push(`    ${line}`)
    const keys = effects.flatMap(effect => (effect.kind === 'persist' && effect.value ? effect.key.split('/') : []))
    const kinds = ['ledger', 'outbox'].filter(kind => keys.includes(kind))
    if (keys.length > 0) output.push(`    ${name} writes ${kinds.join(', ') || 'data'}`)
    const view = describeView(state)
    if (view !== (shown.get(name) ?? 'nothing')) output.push(`    ${name} shows ${view}`)
    shown.set(name, view)
  })

  /** A writer that has restarted gets an apostrophe. */
  function describeDots({ ids, values }: CausalContext): string {
    const each = ids.map((id, at) => {
      const name = id.replace(/#.*/, '')
      if (!writers.includes(id)) writers.push(id)
      const marks = "'".repeat(writers.filter(other => other.startsWith(`${name}#`)).indexOf(id))
      const runs = `${values[at]}`.replace(/(\d+),(\d+)/g, (_, from, to) => (from === to ? from : `${from}-${to}`))
      return `${name}${marks}:${runs}`
    })
    return each.join(' ')
  }

  /** Lists the properties that are not empty or false. */
  function describe(item: unknown): string {
    if (item instanceof Uint8Array || !item) return ''
    if (typeof item !== 'object') return JSON.stringify(item)
    if ('ids' in item) return describeDots(item as CausalContext)
    const entries = item instanceof Map ? [...item] : Object.entries(item)
    const parts = entries.flatMap(([key, part]) => {
      const text = /^(kind|of|round|sessions|eventual|wallMs|canReset)$/.test(key) ? '' : describe(part)
      if (text === '') return []
      return part === true
        ? key
        : /^(\d+|dots|causal|claims|verdicts|ledger|action|reasons?)$/.test(key)
          ? text
          : `${key}(${text})`
    })
    return parts.join(' ')
  }

  function describeMessage(message: NodeMessage, sender: NodeState): string | undefined {
    const carried = describe(carriedBy(message, sender))
    if (message.to === 'outbox') return `${message.body.kind} ${carried} ${describe(message.body)}`
    if (!carried || !('sync' in message) || message.sync.kind !== 'changes') return undefined
    return sender.self === server
      ? `changes ${carried}`
      : `submit ${carried} isJoined ${message.sync.from ? '' : 'isRestart'}`
  }

  function describeEffect(name: string, effect: NodeEffect, state: NodeState): string | [] {
    if (effect.kind === 'rejected') return `${name} reports a rejection in ${effect.data}: ${effect.reason}`
    if (effect.kind === 'warning' || effect.kind === 'error') return `${name} warns: ${effect.text}`
    if (effect.kind === 'disconnect') return `${name} closes ${effect.peer}: ${effect.reason}`
    const text = effect.kind === 'send' && describeMessage(effect.message, state)
    return text ? `${name} → ${effect.to}: ${text.replace(/ +/g, ' ').trim()}` : []
  }

  for (const line of script.trim().split('\n')) {
    const { length } = output
    output.push(line)
    if (line === '' || line.startsWith('#')) continue
    const found = commands.find(([pattern]) => pattern.test(line))
    if (found === undefined) throw new Error(`Unknown command: ${line}`)
    found[1](world, ...found[0].exec(line)!.slice(1))
    if (/\d+ cells/.test(line)) output.splice(length + 1, output.length - length - 2)
  }
  return `${output.join('\n')}\n`
}

function describeView(state: NodeState): string {
  const { cells, locked, note } = Doc.view(shownOf(state, of).state)
  const keys = (name: string, map: ReadonlyMap<string, unknown>) =>
    map.size > 5 ? `${map.size} ${name}` : [...map.keys()].sort().map(key => `${name}.${key}`)
  const data = [keys('cells', cells), keys('locked', locked), note ? `"${note}"` : []].flat().join(' ') || 'nothing'
  const [pending, kept] = [countPending(state, { eventual: Doc, causal: Doc }), countUnsaved(state)]
  return kept > 0 ? `${data}; ${pending} pending, ${kept} kept` : data
}
