/** Binds the read rules of weak fields to one user. A rule that fails hides its entry. */

import { forReaders } from '../../codec/read-only'
import type { Json } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import type { WeakReadRule } from '../../protocol/base/peer-event'
import { confirmedOf } from '../../protocol/kernel/outbox-context'
import { type FieldValue, isSameValue } from '../../protocol/selection/version'
import type { NodeState } from '../../protocol/state/node-state'
import type { DeclaredReader } from '../../runtime/access/rule-check'
import { type Field, fieldsWith, type LocalField, type Plan } from '../../runtime/plan'
import { fieldView } from '../../types/contract'
import { allows, type RuleSource } from './read-rules'
import { type Room, replicatedFields, roomOf } from './room-value'
import { holdsWhole } from './room-versions'

type Rule = NonNullable<DeclaredReader['read']>

/** Returns one user's rules for weak fields, or undefined if there are none. */
export function weakRulesOf(source: RuleSource, user: unknown): ReadonlyMap<string, WeakReadRule> | undefined {
  const rules = new Map<string, WeakReadRule>()
  for (const { of, name } of source.withheld) if (of === 'weak') rules.set(name, () => false)
  for (const field of fieldsWith(source.plan, 'weak')) {
    const rule = source.readers?.get(field.label)?.read
    if (rule !== undefined) rules.set(field.name, weakTestOf(source, field, rule, user))
  }
  return rules.size > 0 ? rules : undefined
}

/** The argument of a rule. One is made for each reader and update, so `value` costs nothing until it is read. */
class WeakEntry {
  readonly #room: () => Room

  constructor(
    readonly user: unknown,
    readonly own: unknown,
    readonly other: unknown,
    readonly writer: string,
    room: () => Room,
  ) {
    this.#room = room
  }

  get value(): object {
    return this.#room().value()
  }
}

function weakTestOf({ plan, report }: RuleSource, field: Field, rule: Rule, user: unknown): WeakReadRule {
  const { label, type } = field
  const { roomIn, reads } = usageIn(plan)(field)(rule)
  const migration = type.lens?.values
  const shown = (value: Json | undefined): unknown =>
    forReaders(migration && value !== undefined ? migration.to(value) : value)
  const test: WeakReadRule = (own, value, writer, node) => {
    try {
      const other = shown(value)
      if (other === undefined) return false
      let room = undefined as Room | undefined
      const answer = rule(
        new WeakEntry(user, shown(own), other, writer, () => (room ??= roomIn(node).begin())) as never,
      )
      if (!allows(room ? room.checked(answer) : answer, label)) return false
      if (!room?.isAltered()) return true
      const stored = room.asStored().begin()
      return allows(stored.checked(rule(new WeakEntry(user, shown(own), other, writer, () => stored) as never)), label)
    } catch (error) {
      report(error, `read ${label}`)
      return false
    }
  }
  const isAffected = (before: object, now: object): boolean =>
    [...reads].some(each => !isSameValue(valueIn(before, plan, each), valueIn(now, plan, each)))
  return Object.assign(test, { isAffected })
}

/** All readers share this. `reads` has the fields that a rule has read for any of them, and ends with the rule. */
const usageIn = /* @__PURE__ */ memoByIdentity((plan: Plan) =>
  memoByIdentity((ruled: Field) =>
    memoByIdentity((_: Rule) => {
      const reads = new Set<LocalField>()
      const roomIn = memoByIdentity((node: object): Room => {
        const lookUp = (name: string): FieldValue | undefined => {
          const field = plan.local.find(each => each.name === name) as LocalField
          reads.add(field)
          return valueIn(node, plan, field)
        }
        return roomOf(plan, ruled, lookUp, replicatedFields)
      })
      return { reads, roomIn }
    }),
  ),
)

function valueIn(node: object, plan: Plan, field: LocalField): FieldValue | undefined {
  if (!holdsWhole(node as NodeState, plan, field)) return undefined
  const { state } = confirmedOf(node as NodeState, field.of)
  return { value: fieldView(plan[field.of], state, field.at), state: state[field.at] }
}
