// The lines that a script may have: events, and checks of their results.

import type { ReplicaId } from '../../../src/clocks/replica-id'
import { fateIn } from '../../../src/protocol/outbox/client/queries'
import { describeData } from './notation'
import type { Recorder } from './recorder'
import { Doc, of, server } from './world'

type Command = readonly [pattern: string, run: (...words: string[]) => unknown]

const node = '([\\w~]+)'

/** Returns a function that runs one line. It returns what a failed check has found instead. */
export function createInterpreter(recorder: Recorder): (line: string) => string | undefined {
  const [events, checks] = [eventsIn(recorder), checksIn(recorder)]
  return line => {
    for (const command of [...events, ...checks]) {
      const words = new RegExp(`^${command[0]}$`).exec(line)?.slice(1)
      if (words === undefined) continue
      const found = command[1](...words)
      return checks.includes(command) ? (found as string | undefined) : undefined
    }
    throw new Error(`A story has the unknown line "${line}". Use one of commands.ts.`)
  }
}

function eventsIn({ world }: Recorder): readonly Command[] {
  const { rules, hosts, stalled } = world
  let backup = new Map<string, Uint8Array>()
  function started(name: string): string {
    if (!hosts.has(name)) world.start(name)
    return name
  }
  function fillCells(name: string, count: string, bytes: string): void {
    for (let at = 0; at < +count; at++)
      world.change(started(name), ({ cells }) => cells.set(`${at}`, 'x'.repeat(+bytes)))
  }
  return [
    ['run', () => world.settle()],
    ['(\\d+) s pass', seconds => world.passTime(1000 * +seconds)],
    [`${node} connects(?: to ${node})?`, (name, peer = server) => world.connect(started(name), started(peer))],
    [`${node} disconnects(?: from ${node})?`, world.disconnect],
    [
      `the connection from ${node} to ${node} (is congested|clears)`,
      (from, to, word) => world.setCongested(from, to, word !== 'clears'),
    ],
    [`${node} (?:crashes and restarts|reloads)`, name => world.start(name)],
    [`the disk of ${node} stalls`, name => stalled.add(name)],
    [`the disk of ${node} resumes`, name => stalled.delete(name)],
    [`${node} is backed up`, name => (backup = new Map(hosts.get(name)!.disk))],
    [`${node} is restored from the backup`, name => world.start(name, new Map(backup))],
    [`the clock of ${node} is (\\d+) s ahead`, (name, seconds) => rules.skewMs.set(name, 1000 * +seconds)],
    [`${node} may only read`, name => rules.readers.add(name)],
    [`locked is writable at ${node}`, name => rules.unlockedAt.add(name)],
    ['locked becomes (writable|read-only)', word => (rules.isLocked = word === 'read-only')],
    [
      `${node} sets (cells|locked)\\.(\\w+)=(\\w+)`,
      (name, map, key, value) => world.change(started(name), edit => edit[map as 'cells' | 'locked'].set(key, value)),
    ],
    [`${node} flushes`, world.flush],
    [`${node} sets (\\d+) cells of (\\d+) bytes`, fillCells],
    [
      `${node} types "(.+)" at (\\d+)(?: and sets locked\\.(\\w+)=(\\w+))?`,
      (name, text, at, key, value) =>
        world.change(started(name), ({ note, locked }) => {
          note.insert(+at, text)
          if (key) locked.set(key, value)
        }),
    ],
  ]
}

/** A check that fails returns what it has found instead. */
function checksIn({ world, lines, notation, describeOutbox }: Recorder): readonly Command[] {
  const stateOf = (name: string) => world.hosts.get(name)!.state
  const unless = (expected: string, found: string) => (found === expected ? undefined : found)
  const recipientsOf = (line: string) => /→ (.+?): /.exec(line)?.[1]?.split(', ') ?? []
  function statusOf(name: string, writer: string, counter: number): string {
    const id = notation.findWriter(writer) as ReplicaId
    const kind = fateIn(stateOf(name), { eventual: Doc, causal: Doc }, of, { id, counter })?.kind
    return kind === 'dropped' || kind === 'doubtful' ? 'unknown' : `${kind}`
  }
  function runUntil(text: string): string | undefined {
    const { length } = lines
    const isDone = () => lines.slice(length).some(line => line.startsWith(text))
    world.settle(undefined, isDone)
    return isDone() ? undefined : 'no such line'
  }
  return [
    ['run until (.+)', runUntil],
    [`${node} should show (.+)`, (name, data) => unless(data, describeData(stateOf(name)))],
    [`${node} should keep (.+)`, (name, dots) => unless(dots, describeOutbox(stateOf(name)))],
    [
      `${node} should see (\\S+):(\\d+) as (\\w+)`,
      (name, writer, counter, status) => unless(status, statusOf(name, writer, +counter)),
    ],
    [
      `${node} should have reported (\\d+) rejections?`,
      (name, count) => unless(count, `${lines.filter(line => line.startsWith(`${name} reports`)).length}`),
    ],
    [
      `${node} should not have received (.+)`,
      (name, text) => lines.find(line => recipientsOf(line).includes(name) && line.includes(text)),
    ],
  ]
}
