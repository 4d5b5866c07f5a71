/**
 * The law of two schema versions. It runs a history again on replicas of which only some declare the type under test.
 *
 * Each replica has a twin that always declares it and receives the same data without encoding. The twin is the oracle.
 */

import { versionOf } from '../../clocks/causal-context'
import { replicaId } from '../../clocks/replica-id'
import { textOf } from '../../codec/plain'
import { invariant } from '../../core/base/error'
import { decode } from '../../replica/encode'
import { deltaOf, emptyDeltaLog, replicaOf } from '../../replica/replica'
import { record, undo, undoHistory } from '../../replica/undo'
import type { AnyCrdt } from '../../types/contract'
import { hasFacets } from '../../types/facets'
import { namedForm } from '../../types/named-fields'
import { firstOf } from '../check/collections'
import { type Dice, diceOf } from '../simulate/keyed-random'
import type { Step } from './history'
import type { World } from './interpret'
import { differing, type Law } from './law'
import { type AnyDelta, type AnyReplica, bytesText, opsText } from './subject'
import { type Program, type RowEdit, type VersionPair, versionPairs } from './version-pairs'

/**
 * Checks that a type can be added to a schema, or removed from it, while other versions keep running. It is not part of
 * {@link laws}.
 *
 * This law is optional because it reruns each history up to five times. Replicas without the field must keep the same
 * bytes as replicas that always had it.
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check'
 * import { type Edit, type PnCounter, pnCounter } from 'meldkit'
 * import { checkLaws, twoVersions } from 'meldkit/laws'
 *
 * const apply = (edit: Edit<PnCounter>, by: number) => edit.increment(by)
 * const counter = { name: 'counter', type: pnCounter(), edits: fc.nat(3), apply }
 * checkLaws(counter, { laws: [twoVersions], histories: 5 }).issues // => []
 * ```
 */
export const twoVersions: Law = {
  name: 'two versions',
  says: 'A replica whose schema lacks a field holds the same data as one that always had it, also after an upgrade.',
  check: ({ world }) => firstOf(versionPairs(world.subject.type).entries(), ([i, pair]) => problemOf(world, pair, i)),
}

/** A value under the schema version `program`, and the twin's corresponding value. */
interface Held<Value extends AnyDelta = AnyDelta> {
  readonly program: Program
  readonly value: Value
  readonly twin: Value
}

interface Member {
  readonly name: string
  now: Held<AnyReplica>
  /** The versions before and after its last edit or undo. */
  last?: readonly [Held<AnyReplica>, Held<AnyReplica>] | undefined
}

interface Run extends VersionPair, Pick<World, 'subject' | 'verbs'> {
  readonly members: readonly Member[]
  readonly deltas: Held[]
  readonly log: string[]
  readonly dice: Dice
}

function problemOf({ subject, verbs, names, history }: World, pair: VersionPair, salt: number): string | undefined {
  const { wide, narrow, position } = pair
  const members: Member[] = []
  const run: Run = {
    ...pair,
    subject,
    verbs,
    members,
    deltas: [],
    log: [],
    dice: diceOf(history.seed * 8 + salt),
  }
  const oldAt = draw(run, names.length)
  const [older, newer] = draw(run, 2) === 0 ? [narrow, wide] : [wide, narrow]
  names.forEach((name, at) => {
    const program = at === (oldAt + 1) % names.length ? newer : older
    members.push({
      name,
      now: { program, value: verbs.replica(program.type, name), twin: verbs.replica(wide.type, name) },
    })
  })
  const upgradeAt = draw(run, history.steps.length || 1)
  try {
    const first = members[oldAt] as Member
    editRow(run, first, 'writes', row => row.before.set(1))
    meet(run)
    history.steps.forEach((step, i) => {
      if (i === upgradeAt) restart(run, first, newer)
      take(run, step)
      interfere(run, run.dice.pick(members))
    })
    meet(run)
    for (const member of members) restart(run, member, wide)
    const ends = new Set(members.map(({ now }) => bytesText(run, now.value, wide.type)))
    invariant(ends.size === 1, 'law', () => 'the replicas end with different bytes')
    return undefined
  } catch (error) {
    const field = `${newer === wide ? 'an added' : 'a removed'} field ${position.name}`
    return `as ${field}, ${String(error)}, after: ${run.log.join('; ')} (* lacks the field)`
  }
}

const draw = (run: Run, below: number): number => run.dice.below(below)

function note(run: Run, { name, now }: Member, what: string): void {
  run.log.push(`${name}${now.program === run.narrow ? '*' : ''} ${what}`)
}

function take(run: Run, step: Step<unknown>): void {
  if (step.kind === 'meet') return void meet(run)
  const { subject, verbs, members, deltas } = run
  const member = members['at' in step ? step.at : step.to] as Member
  if (step.kind === 'edit') {
    const author = [member, ...members].find(({ now }) => now.program === run.wide) as Member
    const shown = opsText(subject, step.ops)
    editRow(run, author, shown, row => step.ops.forEach(op => subject.apply(row.field, op)))
  } else if (step.kind === 'send') {
    for (const reference of step.deltas) deliver(run, member, reference % deltas.length, step.grouped)
  } else if (step.kind === 'compact') {
    meet(run)
    // Compaction must not remove data that an undo needs, so the undo histories are cleared first.
    for (const each of members) each.last = undefined
    make(run, member, 'compacts', (type, from) => verbs.compact(type, from, versionOf(from.seen)))
  } else if ('from' in step)
    sync(run, members[step.from] as Member, member, step.kind === 'diff' || step.kind === 'ask')
  else restart(run, member, member.now.program)
}

/** Adds edits beside the field, removals of rows, undo, redo, and changes that overtake their causes. */
function interfere(run: Run, member: Member): void {
  const choice = draw(run, 8)
  if (choice === 0) editRow(run, member, 'writes', row => row.before.set(run.log.length))
  if (choice === 1 || choice === 2) removeRow(run, member)
  if (choice === 2 || choice === 3) undoLast(run, member)
  if (choice > 5) deliver(run, member, run.deltas.length - 1, choice === 6)
}

function someKey(run: Run, { now }: Member): unknown {
  const rows = run.position.rows(run.verbs.view(now.program.type, now.value))
  return rows[draw(run, rows.length || 1)]?.[0]
}

function editRow(run: Run, member: Member, what: string, recipe: (row: RowEdit) => void): void {
  const key = draw(run, 8) === 0 ? undefined : someKey(run, member)
  member.last = make(run, member, `${what} at ${String(key ?? 'a new row')}`, (type, from) =>
    run.verbs.change(type, from, edit => recipe(run.position.at(edit, key))),
  )
}

function removeRow(run: Run, member: Member): void {
  const { remove } = run.position
  const key = someKey(run, member)
  if (remove === undefined || key === undefined) return
  member.last = make(run, member, `removes ${String(key)}`, (type, from) =>
    run.verbs.change(type, from, edit => remove(edit, key)),
  )
}

/** The undo of an undo is a redo. */
function undoLast(run: Run, member: Member): void {
  if (member.last === undefined || member.now.program !== run.narrow || !hasFacets(run.wide.type)) return
  const [before, after] = member.last
  member.last = make(run, member, 'undoes', (type, from, side) => {
    const { replica, delta } = undo(type, from, record(type, undoHistory(type), before[side], after[side]))
    return [replica, delta]
  })
}

/** Makes a change, and checks that it has the same result on the twin. Returns the versions before and after it. */
function make(
  run: Run,
  member: Member,
  what: string,
  verb: (type: AnyCrdt, from: AnyReplica, side: 'value' | 'twin') => readonly [AnyReplica, AnyDelta],
): Member['last'] {
  const { wide, verbs } = run
  const before = member.now
  const { program } = before
  note(run, member, what)
  const [value, delta] = verb(program.type, before.value, 'value')
  const [expected] = verb(wide.type, before.twin, 'twin')
  // The same edit on the twin would have a different hash, so the twin merges this delta instead.
  const understood = program === wide ? delta : translated(run, program, delta, wide)
  const twin = replicaOf(value.id, verbs.merge(wide.type, deltaOf(before.twin), understood), emptyDeltaLog())
  sameRows(run, twin, expected)
  run.deltas.push({ program, value: delta, twin: understood })
  put(run, member, { program, value, twin })
  return [before, member.now]
}

/** Encodes a value under one schema version and decodes it under another. Fields are stored by position or by name. */
function translated(run: Run, from: Program, value: AnyDelta, { type, schemas }: Program): AnyDelta {
  return decode(type, run.verbs.encode(draw(run, 3) === 0 ? namedForm(from.type) : from.type, value), { schemas })
}

function sent(run: Run, { program, value, twin }: Held, to: Program): Held {
  return { program: to, value: translated(run, program, value, to), twin }
}

function receive(run: Run, member: Member, held: Held): void {
  const { merge } = run.verbs
  const { program, value, twin } = member.now
  put(run, member, {
    program,
    value: merge(program.type, value, sent(run, held, program).value),
    twin: merge(run.wide.type, twin, held.twin),
  })
}

function deliver(run: Run, member: Member, at: number, isRelayed: boolean): void {
  const delta = run.deltas[at] as Held
  note(run, member, `receives change ${at + 1}${isRelayed ? ' through a relay*' : ''}`)
  receive(run, member, isRelayed ? sent(run, delta, run.narrow) : delta)
}

function sync(run: Run, from: Member, to: Member, isDiff: boolean): void {
  const { diff } = run.verbs
  const { program, value, twin } = from.now
  note(run, to, `receives the ${isDiff ? 'diff' : 'state'} of ${from.name}`)
  if (!isDiff) return void receive(run, to, from.now)
  const known = sent(run, to.now, program)
  receive(run, to, {
    program,
    value: diff(program.type, value, known.value),
    twin: diff(run.wide.type, twin, known.twin),
  })
}

function meet(run: Run): void {
  const hub = run.dice.pick(run.members)
  const others = run.members.filter(member => member !== hub)
  for (const other of others) sync(run, other, hub, false)
  for (const other of others) sync(run, hub, other, draw(run, 2) === 0)
}

function restart(run: Run, member: Member, program: Program): void {
  note(run, member, `restarts ${program === run.wide ? 'with' : 'without'} the field`)
  const { replica } = run.verbs
  const id = replicaId(member.name, run.log.length)
  const { value, twin } = sent(run, member.now, program)
  member.last = undefined
  put(run, member, { program, value: replica(program.type, id, value), twin: replica(run.wide.type, id, twin) })
}

/** Stores the next version of a replica, which must equal its twin. */
function put(run: Run, member: Member, next: Held<AnyReplica>): void {
  const { program, value, twin } = next
  if (value === member.now.value && twin === member.now.twin) return
  member.now = next
  if (program === run.wide) sameRows(run, value, twin)
  const bytes = ({ type }: Program, of: AnyDelta): string => bytesText(run, of, namedForm(type))
  invariant(
    bytes(program, value) === bytes(run.wide, twin),
    'law',
    () => `${member.name} has different bytes than a replica that always had the field`,
  )
}

function sameRows({ position, subject, verbs, wide }: Run, got: AnyDelta, expected: AnyDelta): void {
  const shown = (of: AnyDelta): string =>
    textOf(
      position
        .rows(verbs.view(wide.type, of))
        .map(([, { before, field }]) => [before, subject.plain ? subject.plain(field) : field]),
    )
  const one = shown(got)
  const other = shown(expected)
  invariant(one === other, 'law', () => `the view ${differing(one, other)}`)
}
