/**
 * Races operations whose inputs are two spellings of one string, such as "Ann" and "ann ". Other races repeat a string
 * exactly, and a set or a key then merges the two into one.
 */

import { InvariantError } from '../../../core/base/error'
import { groupsOf, times } from '../../check/collections'
import { leavesOf } from './inputs'
import { type Choice, canSpell, type Part } from './parts'
import { type Opening, openingsOf, type Race, racerOf } from './races'
import type { Search } from './random-search'
import { type Spelling, type Twins, twinsOfText } from './spellings'
import { type Move, type Survey, valuesAt } from './survey'
import type { World } from './world'

/** A string in the input of a move that a point allows. */
interface Place extends Opening {
  readonly position: number
  readonly part: Part
}

/** Twins, and the race in which they or two other strings meet. */
interface Meeting {
  readonly twins: Twins
  readonly raceOf: (first: string, second: string) => Race
}

/**
 * The second input is the `same` but for its spelling, or has new values in `one` or in `all` other parts. A `rival` is
 * any move of the same point. `earlier` respells a string of the input or of the state, and `inside` puts both twins
 * into one input.
 */
type Style = 'same' | 'one' | 'all' | 'rival' | 'earlier' | 'inside'
const styles: readonly Style[] = ['same', 'all', 'rival', 'earlier', 'one', 'same', 'inside', 'rival', 'one']

/** Returns a world in which the invariant broke, if two spellings of a string lead to one. */
export function searchSpellings(search: Search, survey: Survey): World | undefined {
  // A guard that refuses odd spellings is no gap of the search, so these calls are not counted.
  const run = racerOf({ ...search, tally: new Map() }, survey)
  for (const { twins, raceOf } of meetingsOf(search, survey)) {
    search.histories++
    const [a, b] = twins
    const controls = [
      ...(a.control === undefined ? [] : [() => raceOf(a.text, a.control as string)]),
      ...(b.control === undefined ? [] : [() => raceOf(b.control as string, b.text)]),
    ]
    try {
      const world = run(raceOf(a.text, b.text))
      const holdsAlone = (control: () => Race): boolean => times(8, control).every(race => !run(race).broken)
      if (world.broken !== undefined && controls.every(holdsAlone)) return world
    } catch (error) {
      // An operation need not expect a character that its arbitrary never generates.
      if (controls.length === 0 || !(error instanceof InvariantError)) throw error
    }
  }
  return undefined
}

/** Tries each style with each kind of twins in each string of an operation, until the operation's effort is spent. */
function* meetingsOf(search: Search, survey: Survey): Generator<Meeting> {
  const { dice, inputs, limits } = search
  const fields = openingsOf(survey).map(fieldsOf)
  const byPoint = new Map(groupsOf(fields.flat(2), ({ point }) => point).map(group => [group[0]?.point, group]))
  for (const ofOperation of fields) {
    const tries = [...styles, ...styles].flatMap((style, turn) =>
      ofOperation.flatMap(places =>
        inputs.twins((places[0] as Place).part).map(kind => ({ style, turn, places, kind })),
      ),
    )
    for (const { style, turn, places, kind } of tries.slice(0, Math.ceil(limits.histories / 2))) {
      // The first turn has the best chance of a story that is easy to read.
      const place = turn === 0 ? (places[0] as Place) : dice.pick(places)
      const earlier = style === 'earlier' ? earlierTwins(search, place) : []
      const twins = turn === 0 ? (kind[0] as Twins) : dice.pick(earlier.length > 0 ? earlier : kind)
      const rivals = (byPoint.get(place.point) ?? []).filter(
        other => isRival(style, place, other) && isValidAt(search, place, other, twins[1]),
      )
      if (style === 'inside' && rivals.length === 0) continue
      yield { twins, raceOf: racesBetween(search, style, place, rivals.length === 0 ? place : dice.pick(rivals)) }
    }
  }
}

/** Groups the strings of one operation by their position and arbitrary. */
function fieldsOf(openings: readonly Opening[]): readonly (readonly Place[])[] {
  const places = openings.flatMap(opening =>
    opening.move.draw.choices.flatMap(({ part, value }, position): Place[] =>
      typeof value === 'string' ? [{ ...opening, position, part }] : [],
    ),
  )
  // `chain` makes a new part for each input, so only the most used parts of a position count.
  return groupsOf(places, ({ position }) => position).flatMap(group =>
    groupsOf(group, ({ part }) => part)
      .sort((a, b) => b.length - a.length)
      .slice(0, 3),
  )
}

function earlierTwins({ dice }: Search, { point, move, position, part }: Place): readonly Twins[] {
  const shown = leavesOf(valuesAt(point), 32).filter(leaf => typeof leaf === 'string' && canSpell(part, leaf))
  const own = (move.draw.choices[position] as Choice).value
  return twinsOfText(part, String(shown.length > 0 && dice.chance(60) ? dice.pick(shown) : own))
}

function isRival(style: Style, place: Place, other: Place): boolean {
  if (style === 'inside') return other.move === place.move && other.position !== place.position
  return style === 'rival' && other.move !== place.move
}

/** True if a spelling for one part is valid in another one. Equal arbitraries have equal twins. */
function isValidAt({ inputs }: Search, place: Place, { part }: Place, { text }: Spelling): boolean {
  if (part === place.part || canSpell(part, text)) return true
  return inputs.twins(part).some(kind => kind.some(([, second]) => second.text === text))
}

function racesBetween({ dice, inputs }: Search, style: Style, place: Place, rival: Place): Meeting['raceOf'] {
  const { point } = place
  const seeds = rival.move.draw.choices.map(() => dice.pick(inputs.seeds.common))
  const others = [...seeds.keys()].filter(at => at !== rival.position)
  const renewed = style === 'all' ? others : style === 'one' && others.length > 0 ? [dice.pick(others)] : []

  function respelled({ move }: Place, texts: readonly (readonly [Place, string])[], fresh: readonly number[]): Move {
    const changed = Math.min(...fresh, ...texts.map(([{ position }]) => position))
    const draw = inputs.draw(move.operation, move.draw.seed, (part, at) => {
      const [target, value] = texts.find(([{ position }]) => position === at) ?? []
      if (target === undefined) return fresh.includes(at) ? { seed: seeds[at] } : move.draw.choices[at]
      // After a changed part, `chain` may return an arbitrary with other values.
      return { value, part: at === changed ? part : target.part }
    })
    return { ...move, input: draw.input, draw }
  }

  return (first, second) => {
    if (style === 'inside')
      return {
        fork: point,
        branches: [
          [
            respelled(
              place,
              [
                [place, first],
                [rival, second],
              ],
              [],
            ),
          ],
        ],
      }
    const replica = (place.move.replica + 1) % point.world.names.length
    const other = { ...respelled(rival, [[rival, second]], renewed), id: place.move.id + 1, replica }
    return { fork: point, branches: [[respelled(place, [[place, first]], [])], [other]] }
  }
}
