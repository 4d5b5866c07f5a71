/**
 * Validates the dots (write ids), timestamps, causal contexts (sets of dots), matrix clocks and interval trees that
 * users pass.
 */

import { show } from '../../core/base/error'
import { type CollectedDots, collectDot, contextOfDots, type Runs } from '../causal-context'
import { counterMax, type Dot } from '../dot'
import { perMs, type Stamp, stampMax } from '../hlc'
import { eventOf, type IntervalEvent, type IntervalId, idOf, itcDepthMax } from '../interval-tree'
import type { MatrixClock, Membership } from '../matrix-clock'
import type { ReplicaId } from '../replica-id'
import { mapReplicas } from '../replica-map'
import type { VersionVector } from '../version-vector'
import { mapReader, vectorInput } from './maps'
import {
  checkOnce,
  checkTheSource,
  type Fields,
  hasFields,
  isIntegerIn,
  numberOf,
  readId,
  readInteger,
  recheckedMax,
  refuseClock,
} from './scalars'

// Interval trees are brought into normal form. Trees that are already normal are returned unchanged, and their large
// subtrees are checked only once.

const itcName = 'Interval tree clock'

/** A tree in normal form, with its measures. */
interface Checked<Tree> {
  readonly tree: Tree
  readonly nodes: number
  readonly depth: number
  /** The greatest sum of the numbers on a path from the root to a leaf. */
  readonly height: number
}

/** Reads the trees of a stamp. Throws if they are malformed, too deep or too high. */
export function readItc(input: unknown): { readonly id: IntervalId; readonly event: IntervalEvent } {
  if (!hasFields(input) || !('id' in input && 'event' in input))
    refuseClock(itcName, 'a stamp { id, event }', input, 'Start from itcSeed, or read text with itcStampFromJson.')
  const event = readEventTree(input.event, 0)
  readInteger(event.height, itcName, { part: 'the greatest height' })
  return { id: readIdTree(input.id, 0).tree, event: event.tree }
}

/** The trees of one kind: how to read a leaf, and how to join two subtrees under a node. */
interface TreeKind<Tree> {
  leaf(input: unknown): Tree & number
  node(input: Fields, left: Tree, right: Tree): Tree
  base(input: Fields): number
}

function treeReader<Tree>(kind: TreeKind<Tree>): (input: unknown, level: number) => Checked<Tree> {
  const passed = new WeakMap<object, Checked<Tree>>()
  const read = (input: unknown, level: number): Checked<Tree> => {
    if (!hasFields(input)) {
      const tree = kind.leaf(input)
      return { tree, nodes: 0, depth: 0, height: tree }
    }
    const known = passed.get(input)
    // This also ends the recursion on an object that contains itself.
    if (level + (known?.depth ?? 1) > itcDepthMax)
      refuseClock(itcName, `at most ${itcDepthMax} levels`, level + (known?.depth ?? 1), checkTheSource)
    if (known !== undefined) return known
    const left = read(input.left, level + 1)
    const right = read(input.right, level + 1)
    const checked = {
      tree: kind.node(input, left.tree, right.tree),
      nodes: 1 + left.nodes + right.nodes,
      depth: 1 + Math.max(left.depth, right.depth),
      height: kind.base(input) + Math.max(left.height, right.height),
    }
    if (checked.nodes > recheckedMax) passed.set(input, checked)
    return checked
  }
  return read
}

const readIdTree = /* @__PURE__ */ treeReader<IntervalId>({
  leaf(input) {
    const id = numberOf(input)
    if (id === 0 || id === 1) return id
    return refuseClock(itcName, 'an id to be 0, 1 or { left, right }', input, checkTheSource)
  },
  node: (input, left, right) => reuse(input, idOf(left, right)),
  base: () => 0,
})

const readEventTree = /* @__PURE__ */ treeReader<IntervalEvent>({
  leaf: input => readInteger(input, itcName, { part: 'the height of an event' }),
  node: (input, left, right) => reuse(input, eventOf(baseOf(input), left, right)),
  base: baseOf,
})

function baseOf(input: Fields): number {
  return readInteger(input.base, itcName, { part: 'the base of an event' })
}

/** Returns the input node if it equals its normal form, so that stamps keep sharing their subtrees. */
function reuse<Tree extends IntervalId | IntervalEvent>(input: Fields, normal: Tree): Tree {
  const isSame = hasFields(normal) && ['base', 'left', 'right'].every(key => (normal as Fields)[key] === input[key])
  return isSame ? (input as Tree) : normal
}

/** Reads a dot to compare or print. Its counter may be 0, which data types use for "no write yet". */
export function readDot(input: unknown): Dot {
  const fields = typeof input === 'string' ? /^(?<counter>[0-9]+)@(?<id>.+)$/s.exec(input)?.groups : input
  if (!hasFields(fields) || !('id' in fields))
    refuseClock('Dot', '{ id, counter } or text such as "3@alice"', input, 'Create it with dot or dotFromJson.')
  const id = readId(fields.id, 'Dot')
  return { id, counter: readInteger(fields.counter, 'Dot', { part: 'the counter', id }) }
}

const hlcName = 'Hybrid clock'

export function readStamp(input: unknown): Stamp {
  if (!hasFields(input) || !('wallMs' in input))
    return readInteger(input, hlcName, { part: 'a stamp', max: stampMax }) as Stamp
  const wallMs = readInteger(input.wallMs, hlcName, { part: '`wallMs`', max: Math.floor(stampMax / perMs) })
  return (wallMs * perMs + readInteger(input.logical, hlcName, { part: '`logical`', max: perMs - 1 })) as Stamp
}

const contextName = 'Causal context'

export const contextInput = /* @__PURE__ */ mapReader<Runs>({
  name: contextName,
  remedy: 'Pass ranges such as { alice: [[1, 3]] }, or {} for none. Read JSON text with causalContextFromJson.',
  isValid: runs => Array.isArray(runs) && areCanonical(runs),
  looksLikeEntry: value => Array.isArray(value),
  parse: parseRuns,
})

/** Returns true if there is a range, and the ranges ascend without touching. */
const areCanonical = /* @__PURE__ */ checkOnce(runs => {
  for (let i = 0, min = 1; i < runs.length; i += 2) {
    const from = runs[i]
    const to = runs[i + 1]
    if (!isIntegerIn(from, min) || !isIntegerIn(to, from, counterMax)) return false
    min = to + 2
  }
  return runs.length > 0
})

function parseRuns(input: unknown, id: ReplicaId): Runs | undefined {
  if (!Array.isArray(input)) {
    const remedy = 'Write [[1, 3]] for the dots 1 to 3. Convert a version vector with contextOf.'
    refuseClock(contextName, `an array of ranges for ${show(id)}`, input, remedy)
  }
  let dots: CollectedDots
  for (const range of Array.isArray(input[0]) ? input : pairsOf(input)) {
    if (!Array.isArray(range) || range.length !== 2)
      refuseClock(contextName, `a range of ${show(id)} to be [from, to]`, range, checkTheSource)
    const from = readRangeStart(range[0], id)
    dots = collectDot(dots, id, from, readRangeEnd(range[1], id, from))
  }
  return contextOfDots(dots).values[0]
}

export function readRangeStart(from: unknown, id: ReplicaId): number {
  return readInteger(from, contextName, { part: 'the start of a range', id, min: 1, max: counterMax })
}

export function readRangeEnd(to: unknown, id: ReplicaId, min: number): number {
  return readInteger(to, contextName, { part: 'the end of a range', id, min, max: counterMax })
}

/** Splits `[from, to, from, to, …]` into pairs. */
export function pairsOf<End>(runs: readonly End[]): [from: End, to: End][] {
  return Array.from({ length: Math.ceil(runs.length / 2) }, (_, i) => runs.slice(2 * i, 2 * i + 2) as [End, End])
}

const matrixName = 'Matrix clock'

const rowsInput = /* @__PURE__ */ mapReader<VersionVector>({
  name: matrixName,
  remedy: 'Pass `rows` such as { alice: { alice: 2, bob: 1 } }, or {} for none.',
  isValid: row => vectorInput.isValid(row),
  looksLikeEntry: hasFields,
  parse(row, id) {
    if (!hasFields(row))
      refuseClock(matrixName, `a version vector for ${show(id)}`, row, 'Pass a row such as { alice: 2 }.')
    return vectorInput.read(row)
  },
})

/** Returns the input itself if it is a valid matrix clock, and otherwise converts it or throws. */
export function readMatrix(input: unknown): MatrixClock {
  if (!hasFields(input) || !('rows' in input))
    refuseClock(matrixName, '{ epoch, rows }', input, 'Create it with matrixClock or matrixClockFromJson.')
  const matrix = { epoch: readEpoch(input.epoch), rows: rowsInput.read(input.rows) }
  return matrix.epoch === input.epoch && matrix.rows === input.rows ? (input as Fields & MatrixClock) : matrix
}

/** Returns a new matrix clock, for storing or after loading. */
export function copyMatrix(input: unknown): MatrixClock {
  const { epoch, rows } = readMatrix(input)
  return { epoch, rows: rowsInput.copy(mapReplicas(rows, row => vectorInput.copy(row))) }
}

export function readEpoch(input: unknown): number {
  return readInteger(input, matrixName, { part: 'the epoch' })
}

export function readMembership(input: unknown): Membership {
  if (!hasFields(input) || !Array.isArray(input.members))
    refuseClock(matrixName, 'a membership', input, 'Pass { epoch, members }, with an array of replica ids as members.')
  return { epoch: readEpoch(input.epoch), members: Array.from(input.members, member => readId(member, matrixName)) }
}
