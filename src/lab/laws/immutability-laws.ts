/** The laws that make a version a value: nothing can change it, and equal versions behave the same. */

import { textOf } from '../../codec/plain'
import { toPlain } from '../../codec/to-plain'
import { InvariantError } from '../../core/base/error'
import { draft } from '../../replica/draft'
import { reconcile } from '../../replica/reconcile'
import { withInitial } from '../../schema/initial/with-initial'
import type { AnyCrdt } from '../../types/contract'
import { times } from '../check/collections'
import { opsOf } from './interpret'
import { differing, type Law, law, type Problems, sameBytes, sameView } from './law'
import { type AnyDelta, applyOps, bytesText, decodedCopy, mergeAll, replicaFor } from './subject'
import { flipBytes, recordingArguments, whileTampered } from './tamper'
import { fresh, type Point, type Trial, valuesIn } from './trial'

export const equalDeltas: Law = law(
  'equal deltas',
  'The same edit gives the same delta on equal versions: live, decoded, or merged in another order.',
  function* (trial, world) {
    const versions = valuesIn(world.newest)
    const live = mergeAll(world, fresh(world), ...versions)
    const reversed = mergeAll(world, fresh(world), ...versions.reverse())
    yield* deltaProblems(trial, live, reversed, opsOf(world.changes).slice(-2))
  },
)

/** Applies each edit to a version, to its decoded copy, and to one with the same changes in another order. */
function* deltaProblems(trial: Trial, live: AnyDelta, reordered: AnyDelta, ops: readonly unknown[]): Problems {
  const { world } = trial
  const others = Object.entries({ decoded: decodedCopy(world, live), 'merged in another order': reordered })
  // Other laws report versions that differ.
  const equal = others.filter(([, other]) => trial.bytes(other) === trial.bytes(live))
  for (const op of ops) {
    const deltaOn = (from: AnyDelta) => applyOps(world, replicaFor(world, 'zz-equal', from), [op])[1]
    const expected = deltaOn(live)
    for (const [how, other] of equal) {
      const delta = deltaOn(other)
      if (trial.bytes(delta) !== trial.bytes(expected))
        yield sameBytes(trial, expected, delta, `the delta of one edit, on a version and on the same one ${how}`)
    }
  }
}

/** Two changes of this many edits fill more than one chunk of 64 elements. */
const repeats = 35

/**
 * Checks that applications cannot change a version through a view, a draft or an argument. These laws are not part of
 * {@link laws}, because a correct type may rely on its callers instead.
 *
 * @example
 * ```ts
 * import { immutability, laws } from 'meldkit/laws'
 *
 * const options = { laws: [...laws, ...immutability] }
 * options.laws.some(law => law.name === 'read-only views') // => true
 * ```
 *
 * @remarks
 * All built-in types pass. Your type must do this:
 *
 * - read-only views: Freeze its view at every depth. The mutators of a `Map`, `Set` or `Uint8Array` must throw.
 * - private bytes: Show copies of its stored bytes.
 * - copied arguments, copied content: Copy what mutators and `reconcile` receive, for example with `checkValue`.
 * - drafted bytes: Show bytes only in plain objects, arrays and maps, which have drafts.
 * - large states: Give the same delta on equal states, also after one edit was repeated 70 times.
 *
 * @see docs/laws.md#test-immutability
 */
export const immutability: readonly Law[] = [
  law('read-only views', 'Mutating a view throws, or changes no later read.', function* (trial, world) {
    for (const { label, value } of samples(trial)) {
      const read = () => world.verbs.view(world.subject.type, value)
      const before = textOf(read())
      const after = whileTampered(read(), () => textOf(read()))
      if (after !== before) yield `${label}, after mutating its view: ${differing(after, before)}`
    }
  }),

  law('private bytes', 'Writing to the bytes in a view changes no encoding.', function* (trial, world) {
    for (const { label, value } of samples(trial)) {
      const view = world.verbs.view(world.subject.type, value)
      const before = trial.bytes(value)
      if (!flipBytes(view)) continue
      const after = bytesText(world, value)
      flipBytes(view)
      if (after !== before) yield `${label}: its view shares bytes with its state`
    }
  }),

  law('copied arguments', 'Mutating an argument after a change does not alter the result.', function* (_, world) {
    const { subject, verbs } = world
    const given: unknown[] = []
    const made = verbs.change(subject.type, fresh(world), edit => {
      for (const op of opsOf(world.changes).slice(-6)) subject.apply(recordingArguments(edit, given) as never, op)
    })
    const encoded = () => made.map(value => bytesText(world, value)).join()
    if (whileTampered(given, encoded) !== encoded()) yield `a mutator keeps an argument among ${textOf(given.flat())}`
  }),

  law(
    'copied content',
    'Mutating a value that was passed to `reconcile` or `withInitial` does not alter the result.',
    function* (trial, world) {
      const { subject, verbs } = world
      const { type } = subject
      const content = toPlain(verbs.view(type, latest(trial).value))
      const written = unlessRejected(() => reconcile(type, fresh(world), content)[0])
      if (written === undefined) return
      const encoded = () => bytesText(world, written)
      if (whileTampered(content, encoded) !== encoded()) yield `reconcile keeps a part of ${textOf(content)}`
      const [first, second] = times(2, () => unlessRejected(() => withInitial(type, content)))
      const start = (of?: AnyCrdt) => of && unlessRejected(() => textOf(verbs.view(of, verbs.replica(of, 'zz-start'))))
      if (whileTampered(content, () => start(first)) !== start(second))
        yield `withInitial keeps a part of ${textOf(content)}`
    },
  ),

  law(
    'drafted bytes',
    'Editing bytes in a draft leaves the old version as it was, and reaches peers through the delta.',
    function* (trial, world) {
      const { type } = world.subject
      const { label, value } = latest(trial)
      const from = replicaFor(world, 'zz-draft', decodedCopy(world, value))
      const read = (of: AnyDelta) => textOf(world.verbs.view(type, of))
      const before = read(from)
      let wanted = before
      const made = unlessRejected(() =>
        draft(type, from, (all: unknown) => {
          if (flipBytes(all)) wanted = textOf(all)
        }),
      )
      if (read(from) !== before) yield `${label}, after a draft of it: ${differing(read(from), before)}`
      if (made === undefined || wanted === before) return
      if (read(made[0]) === before) yield `${label}: a draft has lost an edit of bytes`
      const peer = mergeAll(world, value, decodedCopy(world, made[1]))
      yield sameView(trial, made[0], peer, `${label} after a draft, and a peer with its delta`)
    },
  ),

  law(
    'large states',
    'Equal versions also give the same deltas when they are large enough to be stored in chunks.',
    function* (trial, world) {
      const ops = trial.shuffled(opsOf(world.changes), 6)
      // This law costs as much as several other laws, so it takes only some histories.
      if (ops.length === 0 || world.history.seed % 4 !== 0) return
      const many = times(repeats, () => ops[0])
      const [half, first] = applyOps(world, replicaFor(world, 'zz-large'), many)
      const [whole, second] = applyOps(world, half, many)
      yield* deltaProblems(trial, whole, mergeAll(world, fresh(world), second, first), ops.slice(0, 8))
    },
  ),
]

const latest = ({ replicas }: Trial): Point => replicas.at(-1) as Point

/** Returns versions that the history has not frozen, since that would hide a mutable part. */
function samples(trial: Trial): readonly Omit<Point, 'knows'>[] {
  const { world } = trial
  const { label, value } = latest(trial)
  return [
    { label: 'an empty replica', value: fresh(world) },
    { label: `${label}, decoded`, value: decodedCopy(world, value) },
    {
      label: 'a new replica with the last edits',
      value: applyOps(world, fresh(world), opsOf(world.changes).slice(-6))[0],
    },
  ]
}

/** Returns undefined if the type cannot hold a value, or does not support an operation. */
function unlessRejected<Result>(run: () => Result): Result | undefined {
  try {
    return run()
  } catch (error) {
    if (error instanceof InvariantError && (error.code === 'value' || error.code === 'argument')) return undefined
    throw error
  }
}
