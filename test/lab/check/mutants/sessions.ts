// Session checkers with one typical bug each.

import type { SessionRules } from '../naive-sessions'

const mutant = (rule: keyof SessionRules, name: string, story: string) => ({ name, story, broken: { [rule]: false } })

export const sessionMutants = [
  mutant('seenByReads', 'reads forgotten', 'A session depends on its writes, but not on its reads.'),
  mutant('all', 'last operation only', 'What was written or read before the last operation may be lost again.'),
  mutant('everywhere', 'own replica only', 'Other sessions may see the writes of a session out of order.'),
  mutant('allReplicas', 'one replica only', 'Writes through another replica are ignored.'),
  mutant('perProcess', 'one session for all', 'Every session must see all earlier writes.'),
]
