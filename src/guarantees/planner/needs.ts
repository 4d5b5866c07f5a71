/** Maps answers to needs, and lists the needs that each guarantee meets. */
import type { Guarantee } from '../../schema/catalog'
import type { FieldAnswers, QuestionName } from './questions'

/** Each text completes a sentence after "because". */
export const needs = {
  limit: 'the exact remaining amount must be available, even after a restart',
  kept: 'updates must not be lost',
  offline: 'it must work offline',
  exclusive: 'one of two conflicting writes must be rejected',
  own: 'users must see their own writes on every device',
  causes: 'changes must appear in causal order',
  bounded: 'reads must have a known maximum age',
  current: 'reads must return the latest write',
  exact: 'it must always be correct',
} as const

export type Need = keyof typeof needs

/** Keys are a question and its answer. */
const needOf: { readonly [answer: string]: Need } = {
  'kind stock': 'limit',
  'lost no': 'kept',
  'offline yes': 'offline',
  'both no': 'exclusive',
  'moves yes': 'own',
  'order no': 'causes',
  'age bounded': 'bounded',
  'age never': 'current',
  'exact yes': 'exact',
}

export function needsOf(answers: FieldAnswers): readonly (readonly [Need, QuestionName])[] {
  return (Object.keys(answers) as QuestionName[]).flatMap(question => {
    const need = needOf[`${question} ${answers[question]}`]
    return need === undefined ? [] : [[need, question] as const]
  })
}

/** A bounded field is causal with `over: 'causal'`, and works offline with `otherwise: 'serve'`. */
const keeps: { readonly [G in Guarantee]?: readonly Need[] } = {
  weak: ['offline'],
  eventual: ['offline', 'kept'],
  causal: ['offline', 'kept', 'causes'],
  session: ['kept', 'causes', 'own'],
  bounded: ['offline', 'kept', 'causes', 'bounded'],
  quorum: ['kept', 'own', 'bounded', 'current'],
  strong: ['kept', 'own', 'causes', 'bounded', 'current', 'exclusive', 'exact', 'limit'],
} as const

export function isKept(guarantee: Guarantee, need: Need, kind: FieldAnswers['kind']): boolean {
  // Presence is resent and expires, which bounds its age.
  if (need === 'bounded' && kind === 'presence' && guarantee === 'weak') return true
  return keeps[guarantee]?.includes(need) === true
}

/** Returns true if the planner has a model of a guarantee. It neither recommends nor explains any other. */
export function isPlanned(guarantee: Guarantee): boolean {
  return Object.hasOwn(keeps, guarantee)
}
