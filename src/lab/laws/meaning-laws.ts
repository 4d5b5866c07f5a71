/** The semantic laws: replicas must converge on the right value, not only on the same one. */

import { type CausalContext, contextOf, hasSeen } from '../../clocks/causal-context'
import { textOf } from '../../codec/plain'
import { facetsOf, hasFacets } from '../../types/facets'
import { cutText } from '../check/report-text'
import { inScope, reconciling, undoing } from './facet-laws'
import { interpret, stableFor, stampSeen } from './interpret'
import { joinText, type Law, law, onlyFor, oracleProblem, sameBytes, sameView } from './law'
import { mergeAll } from './subject'
import { labeled, type Trial, valuesIn } from './trial'
import type { AnyDelta, AnyReplica } from './verbs'
import { shown } from './view-text'

const oracle = law(
  'oracle',
  'After causal delivery, the view equals the oracle’s result for the edits seen.',
  function* (trial, world) {
    for (const { label, value, knows, isCausal } of labeled(world, world.versions)) {
      const seen = world.changes.filter(({ number }) => knows.has(number))
      if (isCausal) yield oracleProblem(trial, value, seen, `${label} shows`)
    }
  },
)

const stamps = law(
  'stamps',
  'A replica’s stamp is the largest stamp of the changes that it has seen.',
  function* (trial, world) {
    for (const { label, value, knows } of labeled(world, trial.versions)) {
      const expected = stampSeen(world, knows)
      if (value.stamp !== expected) yield `${label} has the stamp ${value.stamp}, expected ${expected}`
    }
  },
)

const observedRemove = law(
  'observed remove',
  'Clearing removes exactly the writes that its author had seen, and they never reappear.',
  function* (trial, world) {
    const { type, deletionsWin } = world.subject
    for (const from of trial.shuffled(trial.replicas, 6).slice(0, 3)) {
      const { label, value } = from
      const [cleared, delta] = inScope(trial, world.verbs.branch(type, value as AnyReplica, 'zz-clear'), scope => {
        const removal = type.clear(scope.read())
        if (removal !== type.bottom) scope.emit(removal)
      })
      const empty = trial.view(trial.withState(value, type.bottom as never))
      if (type.alive(cleared.state) || shown(world, cleared) !== empty)
        yield `${label} shows ${shown(world, cleared)} after a clear`
      for (const other of trial.points) {
        const what = `${label} cleared ⊔ ${other.label}`
        const merged = mergeAll(world, cleared, other.value)
        yield sameView(trial, merged, mergeAll(world, other.value, delta, value), `${what}, and in reverse order`)
        const survivors = dotsOf(trial, trial.merged(from, other)).filter(dot => !wasSeen(dot, value.seen))
        const left = dotsOf(trial, merged)
        const isRight =
          deletionsWin === true ? left.every(dot => survivors.includes(dot)) : textOf(survivors) === textOf(left)
        if (!isRight)
          yield `${what} shows the writes ${textOf(left)}, expected those that the clear had not seen: ${textOf(survivors)}`
      }
    }
  },
)

const reasons = law('reasons', 'The replica has seen every write that `why` lists.', function* (trial) {
  for (const { label, value } of trial.points)
    for (const dot of dotsOf(trial, value)) if (!wasSeen(dot, value.seen)) yield `${label}: ${dot} has not been seen`
})

/** Sorted, and unlikely to occur in an edit. */
const otherNames: readonly string[] = ['~kilo', '~lima', '~mike']

const renaming = law(
  'renaming',
  'Renaming replica ids, with their order preserved, changes only the ids in views and states.',
  function* (trial, world) {
    const order = world.names.toSorted()
    const names = world.names.map(name => otherNames[order.indexOf(name)] as string)
    const twins = valuesIn(interpret(world.subject, world.history, { names }).versions)
    const renamed = (text: string) =>
      otherNames.reduce((done, other, i) => done.replaceAll(other, order[i] as string), text)
    for (const [i, { label, value }] of labeled(world, world.versions).entries())
      for (const format of [trial.view, trial.form]) {
        const [ours, theirs] = [format(value), renamed(format(twins[i] as AnyReplica))]
        if (ours !== theirs) yield `${label} is ${cutText(ours, 160)}, with other ids ${cutText(theirs, 160)}`
      }
  },
)

/** Histories contain compaction steps, so the other laws already check that compaction converges. */
const compaction = law(
  'compaction',
  'Compaction changes no view on any replica, removes all removable stable data, and does nothing when repeated.',
  function* (trial, world) {
    const { verbs } = world
    const { type } = world.subject
    const newest = labeled(world, world.newest)
    for (const version of newest) {
      const { label, value } = version
      const stable = stableFor(world, version)
      const [after, delta] = verbs.compact(type, verbs.branch(type, value, 'zz-compact'), stable)
      yield sameView(trial, after, value, `${label} after and before compaction`)
      if (verbs.compact(type, after, stable)[0] !== after) yield `${label} changes again in a second compaction`
      if (type.compact(after.state, contextOf(stable)) !== after.state)
        yield `${label} keeps removable data after compaction`
      for (const other of newest) {
        const [merged, compacted] = [mergeAll(world, other.value, value), mergeAll(world, other.value, after)]
        const what = joinText(other, version)
        // Without causal delivery, a view may lack changes that the compaction had seen.
        if (version.isCausal && other.isCausal)
          yield sameView(trial, compacted, merged, `${what} after and before compaction`)
        yield sameBytes(trial, compacted, mergeAll(world, merged, delta), `${what} compacted, and ${what} ⊔ its delta`)
      }
    }
  },
)

export const meaningLaws: readonly Law[] = [
  onlyFor(subject => subject.oracle !== undefined, 'The subject has no oracle.', oracle),
  stamps,
  onlyFor(({ type }) => type.kind === 'causal', 'The type cannot be cleared.', observedRemove),
  ...[reconciling, undoing, reasons].map(each =>
    onlyFor(({ type }) => hasFacets(type), 'The type has no facets.', each),
  ),
  compaction,
  renaming,
]

function dotsOf({ world }: Trial, value: AnyDelta): readonly string[] {
  const { type } = world.subject
  if (!hasFacets(type)) return []
  const { winners, losers } = facetsOf(type).why(value.state)
  return [...winners, ...losers].map(write => write.dot).sort()
}

function wasSeen(dot: string, seen: CausalContext): boolean {
  const at = dot.indexOf('@')
  return hasSeen(seen, dot.slice(at + 1) as never, Number(dot.slice(0, at)))
}
