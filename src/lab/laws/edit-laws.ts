/** The laws of editing: versions are immutable, and a change depends only on its input. */
import { InvariantError } from '../../core/base/error'
import { interpret } from './interpret'
import { firstOf, type Law, sameBytes, sameView, shown } from './law'
import { fresh, type Trial, trialOf } from './trial'
import type { AnyReplica } from './verbs'
import { textOfBytes } from './view-text'

const noOp: Law = {
  name: 'no-op',
  says: 'An empty recipe returns the same replica and an empty delta. A recipe that throws changes nothing.',
  check: trial => {
    const { verbs, subject } = trial.world
    const { type } = subject
    return firstOf(trial.versions.slice(-2), ({ value, column, step }) => {
      const label = `${trial.world.names[column]} after step ${step}`
      const [same, delta] = verbs.change(type, value, () => undefined)
      if (same !== value || delta.seen.ids.length > 0 || delta.state !== type.bottom)
        return `${label}: an empty recipe changes something`
      const before = textOfBytes(verbs.encode(type, value))
      const stop = new InvariantError('law', 'stop')
      const edits = someEdits(trial)
      try {
        verbs.change(type, value, edit => {
          for (const op of edits) subject.apply(edit as never, op)
          throw stop
        })
        return `${label}: the error of the recipe is not rethrown`
      } catch (error) {
        if (error !== stop) throw error
      }
      return textOfBytes(verbs.encode(type, value)) === before
        ? undefined
        : `${label}: a recipe that threw changed the replica`
    })
  },
}

const untouched: Law = {
  name: 'old versions',
  says: 'Later changes do not alter the bytes or the view of an earlier version.',
  check: trial => {
    const { verbs, subject, names } = trial.world
    return firstOf(trial.versions, ({ value, column, step, bytes, view }) => {
      const what = `${names[column]} after step ${step}`
      if (textOfBytes(verbs.encode(subject.type, value)) !== bytes)
        return `${what} encodes to different bytes than before`
      const now = shown(trial, value)
      return now === view ? undefined : `${what} shows ${now}, before it was ${view}`
    })
  },
}

const independent: Law = {
  name: 'independence',
  says: 'Two changes made from the same version do not affect each other.',
  check: trial => {
    const { verbs, subject } = trial.world
    const { type } = subject
    const changes = trial.world.changes.slice(-2)
    if (changes.length < 2) return undefined
    return firstOf(trial.replicas.slice(-2), ({ label, value }) => {
      const [first, second] = changes.map(change => () => {
        const from = verbs.replica(type, 'zz-alone', value)
        return verbs.change(type, from, edit => change.writes.forEach(({ op }) => subject.apply(edit as never, op)))[0]
      }) as [() => AnyReplica, () => AnyReplica]
      const alone = first()
      const bytes = textOfBytes(verbs.encode(type, alone))
      second()
      if (textOfBytes(verbs.encode(type, alone)) !== bytes)
        return `${label}: a second change from it altered the result of the first`
      return sameBytes(trial, first(), alone, () => `${label}: one change made before and after another one`)
    })
  },
}

const inputs: Law = {
  name: 'frozen inputs',
  says: 'No function mutates its arguments or earlier results.',
  check: ({ world }) => {
    if (world.failure === undefined) return undefined
    const { world: thawed } = trialOf(interpret(world.subject, world.history, { names: world.names, freeze: false }))
    if (thawed.failure?.step === world.failure.step) return undefined
    return `step ${world.failure.step} changes a frozen value: ${String(world.failure.error)}`
  },
}

const total: Law = {
  name: 'totality',
  says: 'No function throws on a reachable state.',
  check: ({ world }) =>
    world.failure === undefined ? undefined : `step ${world.failure.step} throws ${String(world.failure.error)}`,
}

const batches: Law = {
  name: 'batches',
  says: 'Several edits produce the same view in one change as in separate changes.',
  check: trial => {
    const { verbs, subject } = trial.world
    const { type } = subject
    const edits = someEdits(trial)
    return firstOf(
      [fresh(trial), ...trial.replicas.slice(-2).map(point => verbs.replica(type, 'zz-batch', point.value))],
      from => {
        const [together] = verbs.change(type, from, edit => edits.forEach(op => subject.apply(edit as never, op)))
        const apart = edits.reduce<AnyReplica>(
          (sum, op) => verbs.change(type, sum, edit => subject.apply(edit as never, op))[0],
          from,
        )
        return sameView(
          trial,
          together,
          apart,
          () => `${edits.map(op => JSON.stringify(op)).join(', ')} in one change, and in ${edits.length}`,
        )
      },
    )
  },
}

/** `laws.ts` relies on the order: the first two explain a history in which a step threw. */
export const editLaws: readonly Law[] = [inputs, total, noOp, untouched, independent, batches]

/** The edits of the last changes of the history. */
export function someEdits({ world }: Trial): readonly unknown[] {
  return world.changes.slice(-3).flatMap(change => change.writes.map(write => write.op))
}
