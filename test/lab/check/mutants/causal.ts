// Causal checkers with one typical bug each.

import type { CausalRules } from '../naive-causal'

export interface CausalMutant {
  readonly name: string
  readonly story: string
  readonly broken: Partial<CausalRules>
}

const mutant = (rule: keyof CausalRules, name: string, story: string): CausalMutant => {
  return { name, story, broken: { [rule]: false } }
}

export const causalMutants: readonly CausalMutant[] = [
  mutant('readsFrom', 'edge forgotten: reads', 'A read is not ordered after its write.'),
  mutant('programOrder', 'edge forgotten: program order', 'Each operation stands alone.'),
  mutant('transitive', 'closure not transitive', 'Only direct causes count.'),
  mutant('initial', 'initial value forgotten', 'A read of the initial value always passes.'),
  mutant('timeless', 'program order across processes', 'Real time orders the operations of all processes.'),
  mutant('overwrittenByOthers', 'own writes only', 'A value is stale only if the reader itself overwrote it.'),
  mutant('perKey', 'conflicts across keys', 'A write of one key is put in order with a read of another.'),
  mutant('relative', 'one happens-before order for all', 'All processes must see all writes in one order.'),
  mutant('saturated', 'HB not saturated', 'Orders that are forced by forced orders are missed.'),
]
