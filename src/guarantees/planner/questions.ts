/** The questions that determine a guarantee, and the needs behind them. The types, CLI and docs derive from these. */

import type { Guarantee } from '../../schema/catalog'

/** A question and its possible answers, as text to display. */
export interface Question {
  readonly ask: string
  readonly answers: { readonly [answer: string]: string }
}

/**
 * The questions that `recommend` needs answered, in the order of the command line.
 *
 * @example
 * ```ts
 * import { questions } from 'meldkit/planner'
 *
 * questions.offline.ask // => 'Must it work offline?'
 * Object.keys(questions.offline.answers) // => ['yes', 'no']
 * ```
 *
 * @see docs/command-line.md#explain-and-recommend
 */
export const questions = {
  kind: {
    ask: 'What kind of data is it?',
    answers: {
      value: 'a single value, such as a title',
      flag: 'true or false',
      count: 'a counter, such as votes',
      stock: 'a number with a lower limit, such as tickets',
      set: 'a set, such as tags',
      map: 'values by key, such as settings',
      records: 'records by id, such as tasks',
      list: 'ordered items, such as cards',
      text: 'collaborative text',
      tree: 'nested items, such as folders',
      presence: 'one value per user, such as a cursor',
    },
  },
  lost: {
    ask: 'May an update be lost?',
    answers: { yes: 'a newer one soon replaces it', no: 'every write must be kept' },
  },
  offline: {
    ask: 'Must it work offline?',
    answers: { yes: 'reads and writes always succeed', no: 'they may wait or fail' },
  },
  both: {
    ask: 'May two conflicting writes both succeed?',
    answers: { yes: 'they are merged', no: 'one must be rejected' },
  },
  moves: {
    ask: 'Must users see their own writes on another device immediately?',
    answers: { yes: 'the read may wait for them', no: 'they may arrive later' },
  },
  order: {
    ask: 'May a reply appear before the message it answers?',
    answers: { yes: 'changes are independent', no: 'changes need causal order' },
  },
  age: {
    ask: 'How stale may a read be?',
    answers: {
      any: 'no limit',
      bounded: 'up to a known limit',
      never: 'it must return the latest write',
    },
  },
  exact: {
    ask: 'Must it always be correct, even if it is sometimes unavailable?',
    answers: { yes: 'an error is better than a wrong value', no: 'a recent value is enough' },
  },
} as const satisfies { readonly [name: string]: Question }

/** The name of a question. */
export type QuestionName = keyof typeof questions

/** The needs of one field: an answer to each of the `questions`. */
export type FieldAnswers = {
  readonly [Name in QuestionName]: keyof (typeof questions)[Name]['answers']
}

/** @deprecated Use `FieldAnswers`. */
export type DatumAnswers = FieldAnswers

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
