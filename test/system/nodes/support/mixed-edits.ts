// Random edits, and what they must add up to.

import {
  addWinsSet,
  type CausalContext,
  encode,
  openStruct,
  operationId,
  operationIdParts,
  orMap,
  pnCounter,
  type ReplicaId,
  replicaId,
  struct,
  text,
  view,
} from 'meldkit'
import { hasSeen } from '../../../../src/clocks/causal-context'
import type { DataClass } from '../../../../src/protocol/base/data-class'
import { fieldSet, withoutFields } from '../../../../src/protocol/base/field-set'
import { shownOf } from '../../../../src/protocol/kernel/outbox-context'
import { type connections, dataClasses } from './connections'

const common = { likes: pnCounter(), note: text(), tasks: orMap(struct({ votes: pnCounter() })) }
/** Permissions name fields, so each class has its own name for the tags. */
export const tagsIn = { eventual: 'tags', causal: 'topics' } as const
export const pages = {
  eventual: openStruct({ ...common, tags: addWinsSet<string>() }),
  causal: openStruct({ ...common, topics: addWinsSet<string>() }),
}

function shownIn(of: DataClass, replica: never) {
  const shown = view(pages[of], replica)
  return { ...shown, tags: 'tags' in shown ? shown.tags : shown.topics }
}

/** A client that may not read the tags. */
export const guest = 'guest'

interface Effect {
  readonly likes?: number
  readonly votes?: number
  /** A tag or a character. Each is used once. */
  readonly added?: string
  readonly removed?: readonly string[]
}

interface Made extends Effect {
  readonly by: string
  readonly of: DataClass
  readonly dot: readonly [id: ReplicaId, counter: number]
  /** A change may be lost only if its author stopped before it was saved. */
  isSaved: boolean
  isStopped: boolean
}

// biome-ignore lint/suspicious/noExplicitAny: recipes of all fields
type Drawn = readonly [Effect, (edit: any) => unknown]

const isSure = ({ isSaved, isStopped }: Made) => isSaved || !isStopped

export function mixedEdits(net: ReturnType<typeof connections>, draw: (below: number) => number) {
  const made: Made[] = []
  const usual = dataClasses[draw(2)] as DataClass
  const replicaAt = (name: string, of: DataClass) => shownOf(net.state(name), of) as never

  const drawn = (name: string, of: DataClass): Drawn => {
    const { tags, note } = shownIn(of, replicaAt(name, of))
    const added = String.fromCodePoint(0x4e00 + made.length)
    const what = draw(24)
    if (what < 3 && name !== guest) return [{ added }, edit => edit[tagsIn[of]].add(added)]
    if (what < 5) return [{ added }, edit => edit.note.insert(draw(note.length + 1), added)]
    if (what < 9 && name !== guest)
      return [{ removed: [...tags] }, edit => [...tags].map(tag => edit[tagsIn[of]].remove(tag))]
    if (what < 11) return [{ removed: [...note] }, edit => edit.note.clear()]
    // Large amounts, so that two mistakes do not cancel each other.
    const amount = 1 + draw(1_000_000)
    if (what < 12) return [{ votes: amount }, edit => edit.tasks.at('k').votes.increment(amount)]
    const last = made.findLast(each => each.by === name && each.of === of)?.likes
    const likes = what < 16 ? -(last ?? amount) : amount
    return [{ likes }, edit => (likes < 0 ? edit.likes.decrement(-likes) : edit.likes.increment(likes))]
  }

  return {
    change(by: string) {
      if (!net.isUp(by)) return
      const of = draw(4) === 0 ? (dataClasses[draw(2)] as DataClass) : usual
      const [effect, recipe] = drawn(by, of)
      const request = { kind: 'change', of, recipe } as const
      const effects = net.dispatch(by, {
        kind: 'request',
        operation: operationId('user', made.length + 1),
        request,
      } as never)
      const outcome = effects.find(each => each.kind === 'reply')?.outcome
      if (outcome?.kind !== 'ok') net.problems.push(`${by} cannot edit: ${JSON.stringify(outcome)}`)
      else if (outcome.value.kind === 'changed' && outcome.value.operation !== undefined) {
        const { replica, number } = operationIdParts(outcome.value.operation)
        made.push({ ...effect, by, of, dot: [replicaId(replica), number], isSaved: false, isStopped: false })
      }
    },
    /** These changes are on a disk that stays to the end. */
    saved(seen: Readonly<Record<DataClass, CausalContext>>) {
      for (const each of made) each.isSaved ||= hasSeen(seen[each.of], ...each.dot)
    },
    stopped(name: string) {
      for (const each of made) each.isStopped ||= each.by === name
    },
    /** Returns the problem with the final data of these nodes, if any. */
    problem(names: readonly string[], isRestricted: boolean): string | undefined {
      for (const of of dataClasses) {
        const first = replicaAt(names[0] as string, of)
        const other = names.find(name => {
          const right = withoutFields(pages[of], first, fieldSet(name === guest && isRestricted ? [tagsIn[of]] : []))
          return Buffer.compare(encode(pages[of], right), encode(pages[of], replicaAt(name, of))) !== 0
        })
        if (other !== undefined) return `the ${of} data of ${names[0]} and ${other} differ`
        const wrong = wrongValue(
          of,
          first,
          made.filter(each => each.of === of),
        )
        if (wrong !== undefined) return `${of} data: ${wrong}`
      }
      return undefined
    },
  }
}

function wrongValue(of: DataClass, replica: never, made: readonly Made[]): string | undefined {
  const { likes, tasks, tags, note } = shownIn(of, replica)
  if (!sumsOf(made, 'likes').has(likes)) return 'likes are lost or counted twice'
  if (!sumsOf(made, 'votes').has(tasks.get('k')?.votes ?? 0)) return 'votes are lost or counted twice'
  const shown = [...tags, ...note]
  if (new Set(shown).size < shown.length) return 'a character is there twice'
  for (const each of made) {
    const { added } = each
    if (added === undefined) continue
    const removals = made.filter(({ removed }) => removed?.includes(added))
    if (shown.includes(added) && removals.some(isSure)) return `${added} was removed and is back`
    if (!shown.includes(added) && isSure(each) && removals.length === 0) return `${added} is lost`
  }
  return undefined
}

/** All values that a counter may have. */
function sumsOf(made: readonly Made[], counter: 'likes' | 'votes'): ReadonlySet<number> {
  let sums = new Set([made.filter(isSure).reduce((sum, each) => sum + (each[counter] ?? 0), 0)])
  for (const each of made.filter(each => !isSure(each)))
    sums = new Set([...sums].flatMap(sum => [sum, sum + (each[counter] ?? 0)]))
  return sums
}
