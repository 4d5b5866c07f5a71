/**
 * Expands a quorum rule member by member, as an implicit binary decision diagram. Availability, minimal quorums and
 * overlap are computed exactly from it.
 *
 * Deciding whether one member answers leaves a residual rule. Residuals are simplified and memoized: counts and
 * hierarchies of n members have O(n²), and weights have one per sum. It follows the order of the rule.
 *
 * Source: Bryant, "Graph-Based Algorithms for Boolean Function Manipulation" (IEEE Transactions on Computers, 1986). We
 * compare residuals by their JSON, which may miss equivalent ones but never confuses different ones.
 */
import { type QuorumRule, type QuorumThreshold, votesOf } from './quorums'

/** The remainder of a rule, or its final result. */
export type Residual = QuorumRule | boolean

/** Returns the residual after a member answers or fails, or the same reference if the rule does not name the member. */
export function decided(rule: Residual, member: string, answers: boolean): Residual {
  if (typeof rule === 'boolean') return rule
  if (typeof rule === 'string') return rule === member ? answers : rule
  const parts = rule.of.map(part => decided(part, member, answers))
  return parts.every((part, at) => part === rule.of[at]) ? rule : simplified(rule, parts)
}

/** The member to decide next. */
export function nextMember(rule: QuorumRule): string {
  return typeof rule === 'string' ? rule : nextMember(rule.of[0] as QuorumRule)
}

export function residualKey(rule: Residual): string {
  return JSON.stringify(rule)
}

/** The threshold without the parts that are decided. */
function simplified(rule: QuorumThreshold, parts: readonly Residual[]): Residual {
  const of: QuorumRule[] = []
  const votes: number[] = []
  let needed = rule.needed
  let total = 0
  parts.forEach((part, at) => {
    const vote = votesOf(rule, at)
    if (part === true) needed -= vote
    else if (part !== false) {
      of.push(part)
      votes.push(vote)
      total += vote
    }
  })
  if (needed <= 0) return true
  if (total < needed) return false
  return of.length === 1 ? (of[0] as QuorumRule) : { needed, of, votes: votes.map(vote => Math.min(vote, needed)) }
}

/** Folds the diagram with memoization. `ends` evaluates a leaf, and `meet` combines the two branches of a member. */
export function foldRule<Value>(
  rule: QuorumRule,
  ends: (isFulfilled: boolean) => Value,
  meet: (member: string, ifAnswers: Value, ifNot: Value) => Value,
): Value {
  const known = new Map<string, Value>()
  const evaluate = (rest: Residual): Value => {
    if (typeof rest === 'boolean') return ends(rest)
    const key = residualKey(rest)
    const before = known.get(key)
    if (before !== undefined) return before
    const member = nextMember(rest)
    const value = meet(member, evaluate(decided(rest, member, true)), evaluate(decided(rest, member, false)))
    known.set(key, value)
    return value
  }
  return evaluate(rule)
}
