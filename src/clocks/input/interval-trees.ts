/**
 * Reads the two trees of an interval tree stamp, and brings them into normal form.
 *
 * Trees that are already normal are returned as they are, and their large subtrees are checked only once.
 */
import { eventOf, type IntervalEvent, type IntervalId, idOf, itcDepthMax } from '../interval-tree'
import { checkTheSource, type Fields, hasFields, numberOf, readInteger, recheckedMax, refuseClock } from './scalars'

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
