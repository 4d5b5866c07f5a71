/** The laws of the codec: bytes and JSON are lossless and canonical, and decoders reject every other form. */

import { spliced, withItem } from '../../core/collections/arrays'
import { emptyDelta } from '../../replica/replica'
import { isObject, times, tryDecode } from '../check/collections'
import { opsOf, type World } from './interpret'
import { differing, diffText, joinText, type Law, law, sameBytes } from './law'
import { type AnyDelta, applyOps, decodedCopy, diffOf, jsonOf, mergeAll, replicaFor, shown } from './subject'
import { labeled, type Point, type Trial, valuesIn } from './trial'

export const codecLaws: readonly Law[] = [
  law(
    'round trip',
    'A value decoded from bytes or JSON has the same bytes, view and merge results as the original.',
    function* (trial, world) {
      const other = trial.points[0] as Point
      for (const { label, value } of encodable(trial)) {
        const copy = decodedCopy(world, value)
        if (copy.stamp !== value.stamp) yield `${label}: the stamp ${value.stamp} is decoded as ${copy.stamp}`
        const a = mergeAll(world, other.value, copy)
        const b = mergeAll(world, other.value, value)
        const what = `${label}, decoded and original`
        yield sameBytes(trial, copy, value, what)
        yield sameBytes(trial, a, b, `${other.label} ⊔ ${what}`)
        const text = jsonOf(world, value)
        const again = reencoded(world, text)
        if (again !== text) yield `${label}, from its JSON: ${differing(again, text)}`
      }
    },
  ),

  law(
    'revival',
    'A replica restored from bytes behaves like the original in later edits and merges.',
    function* (trial, world) {
      const continued = (from: AnyDelta) => {
        const [edited] = applyOps(world, replicaFor(world, 'zz-later', from), opsOf(world.changes.slice(-2)))
        return mergeAll(world, edited, ...valuesIn(world.newest))
      }
      for (const { label, value } of trial.shuffled(trial.replicas, 4).slice(0, 2)) {
        const copy = decodedCopy(world, value)
        const what = `${label} with later edits and merges, and the same after decoding`
        yield sameBytes(trial, continued(value), continued(copy), what)
      }
    },
  ),

  law(
    'strict reading',
    'Decoding throws a DecodeError for any input that encoding would not produce.',
    function* (trial, world) {
      for (const { label, value } of trial.shuffled(trial.points, 5).slice(0, 2))
        for (const text of damaged(trial, jsonOf(world, value))) {
          const again = tryDecode(() => reencoded(world, text))
          if (again !== undefined && again !== text) yield `${label}: ${text} is read as ${again}`
        }
    },
  ),

  law(
    'fresh views',
    'Repeated calls of `view` return the same object, and a decoded copy has an equal view.',
    function* (trial, world) {
      for (const { label, value } of labeled(world, trial.versions)) {
        const [first, second] = times(2, () => world.verbs.view(world.subject.type, value))
        if (first !== second) yield `${label}: two calls of view return different objects`
        const live = shown(world, value)
        const decoded = shown(world, decodedCopy(world, value))
        if (live !== decoded) yield `${label} shows ${live}, a decoded copy ${decoded}`
      }
    },
  ),
]

function reencoded(world: World, json: string): string {
  return jsonOf(world, world.verbs.fromJson(world.subject.type, JSON.parse(json)))
}

/** Yields each kind of value that can be sent: the samples, the empty delta, diffs and merges. */
function* encodable({ points, world, merged }: Trial): Iterable<Omit<Point, 'knows'>> {
  yield* points
  yield { label: 'the empty delta', value: emptyDelta(world.subject.type) }
  for (let i = 1; i < points.length; i += 2) {
    const a = points[i - 1] as Point
    const b = points[i] as Point
    yield { label: diffText(a, b), value: diffOf(world, a.value, b.value) }
    yield { label: joinText(a, b), value: merged(a, b) }
  }
}

/** Yields copies with one defect each: an array item that is duplicated, missing, reordered or altered. */
function* damaged(trial: Trial, text: string): Iterable<string> {
  const json: unknown = JSON.parse(text)
  const items = trial.shuffled([...itemsIn(json)], 3)
  const inState = items.filter(([, , section]) => section === 'state')
  for (const [list, at] of [...inState.slice(0, 1), ...items.slice(0, 1)]) {
    const item = list[at]
    const altered = typeof item === 'number' ? item + 1 : typeof item === 'string' ? `${item}0` : [item]
    for (const defect of [
      spliced(list, at, at, [item]),
      spliced(list, at, at + 1, []),
      [...list].reverse(),
      withItem(list, at, altered),
    ])
      yield JSON.stringify(json, (_, part: unknown) => (part === list ? defect : part))
  }
}

/** Yields every array item at any depth. `section` is the top-level key that it is under. */
function* itemsIn(
  json: unknown,
  section?: string,
): Iterable<readonly [list: unknown[], at: number, section: string | undefined]> {
  if (!isObject(json)) return
  for (const [key, item] of Object.entries(json)) {
    if (Array.isArray(json)) yield [json, Number(key), section]
    yield* itemsIn(item, section ?? key)
  }
}
