// Mutants of hedging, which call the policy wrongly or mishandle its state.

import { type Hedge, type HedgePolicy, type Hedging, hedge, type WaitingRead } from 'meldkit'

export interface HedgeRules {
  /** Ignores the budget. */
  readonly budgetless?: boolean
  /** Never deducts from the budget. */
  readonly unspent?: boolean
  /** Keeps hedging during a general slowdown. */
  readonly tireless?: boolean
  /** Only the answer that came first is counted. */
  readonly winnersOnly?: boolean
  /** Sends the extra request to the late replica. */
  readonly sameReplica?: boolean
  /** Uses a quantile so high that slow answers are not late. */
  readonly lateDelay?: boolean
}

export interface MutatedHedge {
  readonly hedge: (policy: HedgePolicy, hedging: Hedging, read: WaitingRead) => Hedge
  readonly answered: (latencies: readonly number[]) => readonly number[]
}

export function mutatedHedge(rules: HedgeRules): MutatedHedge {
  return {
    hedge(policy, hedging, read) {
      const rich = rules.budgetless ? { ...hedging, budget: 1e9 } : hedging
      const by = {
        ...policy,
        riseFactor: rules.tireless ? Infinity : policy.riseFactor,
        quantile: rules.lateDelay ? 0.9985 : policy.quantile,
      }
      const decision = hedge(by, rich, read)
      return {
        ...decision,
        hedging: rules.unspent || rules.budgetless ? hedging : decision.hedging,
        targets: rules.sameReplica
          ? decision.targets.map(() => [...read.sentAt.keys()][0] as string)
          : decision.targets,
      }
    },
    answered: latencies => (rules.winnersOnly ? [Math.min(...latencies)] : latencies),
  }
}

interface HedgeMutant {
  readonly name: string
  readonly rules: HedgeRules
  readonly breaks: string
}

export const hedgeMutants: readonly HedgeMutant[] = [
  { name: 'ignores the budget and general slowdowns', rules: { budgetless: true, tireless: true }, breaks: 'budget' },
  { name: 'a budget that is not spent', rules: { unspent: true, tireless: true }, breaks: 'budget' },
  { name: 'ignores general slowdowns', rules: { tireless: true }, breaks: 'slow day' },
  { name: 'only the first answer counts', rules: { winnersOnly: true }, breaks: 'tail' },
  { name: 'the late replica is asked again', rules: { sameReplica: true }, breaks: 'one ask for each' },
  { name: 'the delay is as long as the tail', rules: { lateDelay: true }, breaks: 'tail' },
]
