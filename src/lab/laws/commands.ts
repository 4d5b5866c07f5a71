/** Commands for fast-check's model-based testing of replicas. The simulator covers protocols and time. */
import type { Arbitrary, Command } from 'fast-check'
import * as fc from 'fast-check'
import { InvariantError } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import { checkFastCheck } from './fast-check-version'
import { replicaNames } from './history'
import { syncs } from './interpret'
import {
  deliver,
  edit,
  healReplicas,
  type ReplicaModel,
  type ReplicaReal,
  replicaSetup,
  save,
  send,
  start,
} from './replica-model'
import { opsText, type Subject } from './subject'
import type { AnyReplica } from './verbs'

/** A fast-check command that acts on the replicas and their model. */
export type ReplicaCommand = Command<ReplicaModel, ReplicaReal>

/** Options of {@link assertReplicas}. */
export interface ReplicaOptions {
  /** The number of runs. Default: 100. */
  readonly runs?: number
  /** The maximum number of commands in a run. Default: 30. */
  readonly commandsMax?: number
  /** The names of the replicas. Default: west, central and east. */
  readonly names?: readonly string[]
  /** The integer seed of the generator. Default: 1. */
  readonly seed?: number
  /** The `path` from an error message, to replay only that run. */
  readonly path?: string
}

/**
 * Returns commands for `fc.commands`: edits, partitions, syncs, late and duplicate messages, saves, crashes and
 * restarts.
 *
 * Each command checks that replicas with the same edits have equal bytes and views and, after causal delivery, match
 * the oracle.
 *
 * @param names The same replica names as in {@link replicaSetup}. Default: west, central and east.
 *
 * @example
 * ```ts
 * import fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { healReplicas, replicaCommands, replicaSetup } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * const property = fc.property(fc.commands(replicaCommands(counter)), commands => {
 *   const setup = replicaSetup(counter)
 *   fc.modelRun(() => setup, commands)
 *   healReplicas(setup)
 * })
 * fc.check(property, { numRuns: 20, seed: 1 }).failed // => false
 * ```
 *
 * @see docs/laws.md
 */
export function replicaCommands<T extends AnyCrdt, Op>(
  subject: Subject<T, Op>,
  names: readonly string[] = replicaNames,
): Arbitrary<ReplicaCommand>[] {
  checkFastCheck()
  const at = fc.nat(names.length - 1)
  const name = (of: number) => names[of] as string
  const edits = fc
    .tuple(at, subject.edits)
    .map(([of, op]) =>
      command(`${name(of)} edits ${opsText(subject, [op])}`, (model, real) => edit(model, real, of, op)),
    )
  const exchanges = fc
    .tuple(at, at, fc.constantFrom(...methods))
    .map(([from, to, method]) => exchange(from, to, method, `${name(to)} receives ${method[0]} of ${name(from)}`))
  const partitions = fc.array(fc.nat(1), { minLength: names.length, maxLength: names.length }).map(groups =>
    command(`partition into ${groups.join('')}`, (model, real) => {
      model.groups = groups
      real.log.push(`a partition: ${names.map((each, i) => `${each} in ${groups[i]}`).join(', ')}`)
    }),
  )
  const heals = fc.constant(
    command('heal', (model, real) => {
      model.groups = names.map(() => 0)
      real.log.push('the partition heals')
    }),
  )
  const late = fc.tuple(fc.nat(99), at).map(([number, to]) => arrival(number, to, `message ${number} at ${name(to)}`))
  const saves = at.map(of => command(`${name(of)} saves`, (model, real) => save(model, real, of)))
  const crashes = at.map(of =>
    command(`${name(of)} crashes`, (model, real) => start(model, real, of, 'starts from its disk')),
  )
  const restarts = at.map(of =>
    command(`${name(of)} restarts`, (model, real) => {
      save(model, real, of)
      start(model, real, of, 'restarts')
    }),
  )
  // Repeating an entry raises its weight.
  return [edits, edits, edits, exchanges, exchanges, exchanges, partitions, heals, late, late, saves, crashes, restarts]
}

/**
 * Runs random edits, partitions and crashes on replicas, then heals the network and checks that they converge and match
 * the oracle.
 *
 * @throws InvariantError `law` with the shortest failing run found and its replay options.
 *
 * @example
 * ```ts
 * import fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { assertReplicas } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * assertReplicas(counter, { runs: 20 })
 * assertReplicas({ ...counter, oracle: () => 7 }, { runs: 20 }) // => throws InvariantError
 * ```
 *
 * @see docs/laws.md
 */
export function assertReplicas<T extends AnyCrdt, Op>(subject: Subject<T, Op>, options: ReplicaOptions = {}): void {
  const { runs = 100, commandsMax = 30, names = replicaNames, seed = 1, path } = options
  const commands = fc.commands(replicaCommands(subject, names), {
    maxCommands: commandsMax,
    size: 'max',
    disableReplayLog: true,
  })
  const property = fc.property(commands, made => {
    const setup = replicaSetup(subject, names)
    fc.modelRun(() => setup, made)
    healReplicas(setup)
  })
  const details = fc.check(property, path === undefined ? { seed, numRuns: runs } : { seed, numRuns: 1, path })
  if (!details.failed) return
  const error = details.errorInstance
  const found = error instanceof InvariantError ? error.message : `${subject.name}: ${String(error)}`
  const run = String(details.counterexample?.[0] ?? '')
  // Shrinking depends on which commands ran, so only the unshrunk run can be replayed by its path.
  const [first] = (details.counterexamplePath ?? '').split(':')
  throw new InvariantError(
    'law',
    `${found}\n\nThe commands: ${run}\nRepeat them with { seed: ${seed}, path: '${first}' }.`,
    error,
  )
}

const methods: readonly (typeof syncs.merge)[] = [['the state', (_, source) => source], syncs.load, syncs.diff]

/** Syncs one replica from another in the same partition. The message may be delivered again later. */
function exchange(from: number, to: number, [how, payload]: (typeof methods)[number], text: string): ReplicaCommand {
  return {
    check: ({ groups }) => from !== to && groups[from] === groups[to],
    run(model, real) {
      const source = real.replicas[from] as AnyReplica
      const value = payload(real, source, real.replicas[to] as AnyReplica)
      const sent = model.knows[from] as ReadonlySet<number>
      const known = model.knows[to] as ReadonlySet<number>
      send(model, real, value, how === 'the diff' ? new Set([...sent].filter(number => !known.has(number))) : sent)
      deliver(model, real, real.sent.length - 1, to, `receives ${how} of ${source.id}`)
    },
    toString: () => text,
  }
}

/** Delivers any earlier message to any replica, late or as a duplicate. */
function arrival(number: number, to: number, text: string): ReplicaCommand {
  return {
    check: ({ sent }) => sent.length > 0,
    run(model, real) {
      const message = number % real.sent.length
      deliver(model, real, message, to, `receives message ${message + 1}`)
    },
    toString: () => text,
  }
}

function command(text: string, run: (model: ReplicaModel, real: ReplicaReal) => void): ReplicaCommand {
  return { check: () => true, run, toString: () => text }
}
