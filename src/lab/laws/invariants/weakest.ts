/**
 * Finds the weakest guarantees under which the search finds no violation.
 *
 * Raising a field's guarantee can also break a rule, because the field leaves its lane: the group of fields that change
 * atomically. So nothing is inferred, and the result has passed a whole search.
 */

import { containsType } from '../../../runtime/plan'
import { atLeast, type Field, isBelow, keyOf, type Level, type Model, withLevel } from './model'
import { replay, shrink } from './shrink'
import { entriesOf, type World } from './world'

/** Returns a world in which the invariant breaks under a model, or undefined. */
export type Refute = (model: Model) => World | undefined

/** After this many failed choices for one level, fields are no longer raised one at a time. */
const choicesMax = 500

/** Returns the weakest model that keeps the rule, or undefined if there is none. */
export function weakestModel(declared: Model, refute: Refute): Model | undefined {
  // 1. As few strong fields as possible, changed together, while all local fields are causal.
  const strong = fewestRaised(declared, 'strong', model => refute(atLeast(model, 'causal')))
  // 2. As few causal fields as possible, and then as few weak fields as possible that become eventual.
  const causal = strong && fewestRaised(strong, 'causal', model => refute(atLeast(model, 'eventual')))
  const eventual = causal && fewestRaised(causal, 'eventual', refute)
  // 3. Strong fields change together only if they must.
  return eventual && separated(eventual, declared, refute)
}

/** Known violations refute most models, which takes far less time than a search. */
export function refuter(broken: World, search: Refute): Refute {
  const known = [broken]
  const results = new Map<string, World | undefined>([[keyOf(broken.model), broken]])
  const refute: Refute = model => {
    for (const world of known) {
      const again = replay(model, world)
      if (again.broken !== undefined) return again
    }
    const world = search(model)
    if (world === undefined) return undefined
    known.unshift(shrink(world))
    return known[0]
  }
  return model => {
    const key = keyOf(model)
    if (!results.has(key)) results.set(key, refute(model))
    return results.get(key)
  }
}

/** Searches breadth first. A violation remains unless a field that it writes is raised, so only those are tried. */
function fewestRaised(from: Model, level: Level, refute: Refute): Model | undefined {
  const canRise = (field: Field): boolean =>
    level === 'strong' ? field.lane !== level && !containsType(field.type, 'presence') : isBelow(field, level)
  // The registers of a group move together.
  const raised = (model: Model, fields: readonly Field[]): Model => {
    const isMoved = (field: Field): boolean =>
      fields.some(other => other === field || (other.level === 'strong' && other.lane === field.lane))
    return withLevel(model, isMoved, level)
  }
  const queue = [from]
  const seen = new Set<string>()
  for (const model of queue) {
    const world = refute(model)
    if (world === undefined) return model
    const unfinished = world.sites.flatMap(({ running }) => running?.writes.map(({ at }) => at) ?? [])
    const written = new Set([...entriesOf(world).flatMap(entry => entry.written), ...unfinished])
    const fields = model.fields.filter((field, at) => written.has(at) && canRise(field))
    for (const some of queue.length < choicesMax ? fields.map(field => [field]) : [fields]) {
      const next = raised(model, some)
      const key = JSON.stringify(next.fields.map(field => field.lane))
      if (!seen.has(key)) queue.push(next)
      seen.add(key)
    }
  }
  return undefined
}

/** Takes fields out of the shared strong lane: all of them if possible, otherwise one at a time. */
function separated(model: Model, declared: Model, refute: Refute): Model {
  const ownLane = (at: number): string => {
    const field = declared.fields[at] as Field
    return field.level === 'strong' ? field.lane : `field/${field.name}`
  }
  const without = (from: Model, lanes: readonly string[]): Model => ({
    ...from,
    fields: from.fields.map((field, at) =>
      field.lane === 'strong' && lanes.includes(ownLane(at)) ? { ...field, lane: ownLane(at) } : field,
    ),
  })
  const lanes = [...new Set(model.fields.flatMap((field, at) => (field.lane === 'strong' ? [ownLane(at)] : [])))]
  const apart = without(model, lanes)
  if (refute(apart) === undefined) return apart
  return lanes.reduce((best, lane) => {
    const next = without(best, [lane])
    return refute(next) === undefined ? next : best
  }, model)
}
