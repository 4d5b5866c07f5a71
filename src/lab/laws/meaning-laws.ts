/** The semantic laws: replicas must converge on the right value, not only on the same one. */
import { type CausalContext, contextOf, hasSeen } from '../../clocks/causal-context'
import { textOf } from '../../codec/plain'
import { facetsOf, hasFacets } from '../../types/facets'
import { inScope, ofFacets, reconciling, undoing } from './facet-laws'
import { interpret, stableFor, stampSeen, type Version } from './interpret'
import { firstOf, type Law, sameBytes, sameView, shown } from './law'
import { cut } from './timeline'
import { type Point, pointOf, type Trial } from './trial'
import type { AnyDelta, AnyReplica } from './verbs'

const oracle: Law = {
  name: 'oracle',
  says: 'After causal delivery, the view equals the oracle’s result for the edits seen.',
  skips: ({ world }) => (world.subject.oracle === undefined ? 'The subject has no oracle.' : undefined),
  check: trial => {
    const { subject, changes, names } = trial.world
    if (subject.oracle === undefined) return undefined
    return firstOf(trial.world.versions, ({ value, knows, isCausal, column, step }) => {
      if (!isCausal) return undefined
      const expected = textOf(
        subject.oracle?.(changes.filter(({ number }) => knows.has(number)).flatMap(change => change.writes)),
      )
      const got = trial.view(value)
      return got === expected
        ? undefined
        : `${names[column]} after step ${step} shows ${cut(got, 120)}, expected ${cut(expected, 120)}`
    })
  },
}

const stamps: Law = {
  name: 'stamps',
  says: 'A replica’s stamp is the largest stamp of the changes that it has seen.',
  check: trial =>
    firstOf(trial.versions, ({ value, knows, column, step }) => {
      const expected = stampSeen([...knows].flatMap(number => trial.world.changes[number] ?? []))
      return value.stamp === expected
        ? undefined
        : `${trial.world.names[column]} after step ${step} has the stamp ${value.stamp}, expected ${expected}`
    }),
}

const observedRemove: Law = {
  name: 'observed remove',
  says: 'Clearing removes exactly the writes that its author had seen, and they never reappear.',
  skips: ({ world }) => (world.subject.type.kind === 'causal' ? undefined : 'The type cannot be cleared.'),
  check: trial => {
    if (trial.world.subject.type.kind !== 'causal') return undefined
    return firstOf(trial.shuffled(trial.replicas, 6).slice(0, 3), from => clearProblem(trial, from))
  },
}

function clearProblem(trial: Trial, from: Point): string | undefined {
  const { verbs, subject } = trial.world
  const { type } = subject
  const [cleared, delta] = inScope(trial, verbs.branch(type, from.value as AnyReplica, 'zz-clear'), scope => {
    const removal = type.clear(scope.read())
    if (removal !== type.bottom) scope.emit(removal)
  })
  const empty = trial.view(trial.withState(from.value, type.bottom as never))
  if (type.alive(cleared.state) || shown(trial, cleared) !== empty)
    return `${from.label} shows ${shown(trial, cleared)} after a clear`
  return firstOf(trial.points, other => {
    const back = verbs.merge(type, cleared, other.value)
    const onto = verbs.merge(type, verbs.merge(type, other.value, delta), from.value)
    const complaint = sameView(trial, back, onto, () => `${from.label} cleared ⊔ ${other.label}, and in reverse order`)
    if (complaint !== undefined) return complaint
    const survivors = dotsOf(trial, trial.merged(from, other)).filter(text => !wasSeen(text, from.value.seen))
    const left = dotsOf(trial, back)
    const isRight =
      subject.deletionsWin === true ? left.every(dot => survivors.includes(dot)) : textOf(survivors) === textOf(left)
    if (isRight) return undefined
    return `${from.label} cleared ⊔ ${other.label} shows the writes ${textOf(left)}, expected those that the clear had not seen: ${textOf(survivors)}`
  })
}

const reasons: Law = {
  name: 'reasons',
  says: 'The replica has seen every write that `why` lists.',
  check: trial =>
    firstOf(trial.points, ({ label, value }) => {
      const unseen = dotsOf(trial, value).find(text => !wasSeen(text, value.seen))
      return unseen === undefined ? undefined : `${label}: ${unseen} has not been seen`
    }),
}

const renaming: Law = {
  name: 'renaming',
  says: 'Renaming replica ids, with their order preserved, changes only the ids in views and states.',
  check: trial => {
    const { world } = trial
    const order = [...world.names].sort()
    const twin = interpret(world.subject, world.history, {
      names: world.names.map(name => otherNames[order.indexOf(name)] as string),
    })
    const renamed = (text: string) =>
      otherNames.reduce((done, other, i) => done.replaceAll(other, order[i] as string), text)
    return firstOf(world.versions.entries(), ([i, version]) => {
      const other = twin.versions[i] as Version
      const label = pointOf(world, version).label
      return firstOf([trial.view, trial.form], textOf => {
        const [ours, theirs] = [textOf(version.value), renamed(textOf(other.value))]
        return ours === theirs ? undefined : `${label} is ${cut(ours, 160)}, with other ids ${cut(theirs, 160)}`
      })
    })
  },
}

/** Sorted, and unlikely to occur in an edit. */
const otherNames: readonly string[] = ['~kilo', '~lima', '~mike']


/** Histories contain compaction steps, so the other laws already check that compaction converges. */
const compaction: Law = {
  name: 'compaction',
  says: 'Compaction changes no view on any replica, removes all removable stable data, and does nothing when repeated.',
  check: trial => firstOf(trial.world.newest, version => compactionProblem(trial, version)),
}

export const meaningLaws: readonly Law[] = [
  oracle,
  stamps,
  observedRemove,
  ...[reconciling, undoing, reasons].map(ofFacets),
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

function compactionProblem(trial: Trial, version: Version): string | undefined {
  const { verbs, subject, newest, changes } = trial.world
  const { type } = subject
  const stable = stableFor(version, newest, changes)
  const { label } = pointOf(trial.world, version)
  const [after, delta] = verbs.compact(type, verbs.branch(type, version.value, 'zz-compact'), stable)
  const complaint = sameView(trial, after, version.value, () => `${label} after and before compaction`)
  if (complaint !== undefined) return complaint
  if (verbs.compact(type, after, stable)[0] !== after) return `${label} changes again in a second compaction`
  if (type.compact(after.state, contextOf(stable)) !== after.state)
    return `${label} keeps removable data after compaction`
  return firstOf(newest, other => {
    const merged = verbs.merge(type, other.value, version.value)
    const compacted = verbs.merge<AnyDelta>(type, other.value, after)
    const what = () => `${pointOf(trial.world, other).label} ⊔ ${label}`
    // Without causal delivery, a view may lack changes that the compaction had seen.
    const isCausal = version.isCausal && other.isCausal
    return (
      (isCausal ? sameView(trial, compacted, merged, () => `${what()} after and before compaction`) : undefined) ??
      sameBytes(
        trial,
        compacted,
        verbs.merge(type, merged, delta),
        () => `${what()} compacted, and ${what()} ⊔ its delta`,
      )
    )
  })
}
