/**
 * From answers to plain questions to a guarantee and a type, or to the answers that contradict each other.
 *
 * The weakest guarantee that keeps what is needed is the right one: each stronger one costs availability or time.
 */

import { invariant, show } from '../core/base/error'
import { type Guarantee, guarantees } from '../guarantees/catalog'
import { declarationText } from './declaration-text'
import { isKept, isPlanned, type Need, needs, needsOf } from './needs'
import { type DatumAnswers, type Question, type QuestionName, questions } from './questions'

/** What to declare, or why nothing can be. */
export type Advice = Recommendation | Contradiction

/** The declaration that fits the answers. */
export interface Recommendation {
  readonly kind: 'use'
  readonly guarantee: Guarantee
  /** The declaration as code. */
  readonly declaration: string
  /** Why it is this guarantee and none that is weaker. */
  readonly because: string
  /** The next weaker guarantee that takes such data, and what would go wrong; undefined when there is none. */
  readonly weaker: Alternative | undefined
  /** The next stronger one that fits as well, and its price; when none does, the next, and what would go wrong. */
  readonly stronger: Alternative | undefined
}

/** Another guarantee for the same datum. */
export interface Alternative {
  readonly guarantee: Guarantee
  readonly declaration: string
  readonly but: string
}

/** DatumAnswers that no guarantee can keep together. */
export interface Contradiction {
  readonly kind: 'contradiction'
  /** The questions to which one answer must be another. */
  readonly between: readonly QuestionName[]
  readonly because: string
  /** What to declare if the first of these questions is answered otherwise, and if all others are. */
  readonly either: readonly [Recommendation, Recommendation]
}

const order = /* @__PURE__ */ (() => (Object.keys(guarantees) as readonly Guarantee[]).filter(isPlanned))()

/**
 * Recommends a guarantee and a type for a datum, with the next weaker and stronger alternative.
 *
 * Every combination of answers has a result. `questions` holds the questions with their texts.
 *
 * @throws InvariantError `argument` when a question has no answer, or none of its own.
 *
 * @example
 * ```ts
 * import { recommend } from 'meldkit/planner'
 *
 * const plain = { lost: 'no', offline: 'yes', both: 'yes', moves: 'no', order: 'yes', age: 'any', exact: 'no' } as const
 * const cart = recommend({ kind: 'set', ...plain })
 * cart.kind === 'use' && cart.declaration // => 'eventual(addWinsSet<string>())'
 * const name = recommend({ kind: 'value', ...plain, offline: 'no', both: 'no' })
 * name.kind === 'use' && name.declaration // => "strong(register(''))"
 * const both = recommend({ kind: 'value', ...plain, exact: 'yes' })
 * both.kind === 'contradiction' && both.between // => ['offline', 'exact']
 * ```
 */
export function recommend(answers: DatumAnswers): Advice {
  checkAnswers(answers)
  const found = order.find(guarantee => isFit(guarantee, answers))
  if (found !== undefined) return recommendation(found, answers)
  return contradiction(answers)
}

function isFit(guarantee: Guarantee, answers: DatumAnswers): boolean {
  return declarationText(guarantee, answers) !== undefined && missing(guarantee, answers).length === 0
}

/** What a guarantee does not keep. */
function missing(guarantee: Guarantee, answers: DatumAnswers): readonly Need[] {
  return needsOf(answers).flatMap(([need]) => (isKept(guarantee, need, answers.kind) ? [] : [need]))
}

function recommendation(guarantee: Guarantee, answers: DatumAnswers): Recommendation {
  const at = order.indexOf(guarantee)
  const [weaker] = alternatives(order.slice(0, at).toReversed(), answers)
  const above = alternatives(order.slice(at + 1), answers)
  return {
    kind: 'use',
    guarantee,
    declaration: declarationText(guarantee, answers) as string,
    because: becauseOf(guarantee, answers),
    weaker,
    stronger: above.find(other => isFit(other.guarantee, answers)) ?? above[0],
  }
}

function alternatives(others: readonly Guarantee[], answers: DatumAnswers): readonly Alternative[] {
  return others.flatMap(guarantee => {
    const declaration = declarationText(guarantee, answers)
    if (declaration === undefined) return []
    const lost = missing(guarantee, answers)
    const but = lost.length === 0 ? guarantees[guarantee].price : `Not enough: ${listed(lost)}.`
    return [{ guarantee, declaration, but }]
  })
}

/** What the weakest guarantees do not keep is why it is none of them. */
function becauseOf(guarantee: Guarantee, answers: DatumAnswers): string {
  if (guarantee === 'weak') return 'Nothing asks for more, and nothing costs less.'
  const basic = guarantee === 'eventual' ? 'weak' : 'eventual'
  const reasons = missing(basic, answers)
  if (reasons.length > 0) return sentence(listed(reasons))
  return 'Weak data hold one value of each writer, and no changes that build on each other.'
}

/** Only a majority can say what is true now, and only who is here answers without a network: all contradictions are between these. */
function contradiction(answers: DatumAnswers): Contradiction {
  const against = needsOf(answers).filter(([need]) => {
    const both = [need, 'offline'] as const
    return !order.some(guarantee => both.every(each => isKept(guarantee, each, answers.kind)))
  })
  const online = { ...answers, offline: 'no' } as const
  const relaxed = { ...answers, ...Object.fromEntries(against.map(([, question]) => [question, relaxing[question]])) }
  return {
    kind: 'contradiction',
    between: ['offline', ...against.map(([, question]) => question)],
    because: `${sentence(listed(['offline', ...against.map(([need]) => need)]))} Who is cut off cannot know what others write.`,
    either: [recommend(online) as Recommendation, recommend(relaxed) as Recommendation],
  }
}

/** The answers that ask for nothing. */
const relaxing: Partial<DatumAnswers> = { kind: 'count', both: 'yes', moves: 'no', age: 'any', exact: 'no' }

function listed(some: readonly Need[]): string {
  const texts = some.map(need => needs[need])
  return texts.length < 2 ? texts.join('') : `${texts.slice(0, -1).join(', ')}, and ${texts.at(-1)}`
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
}

function checkAnswers(answers: DatumAnswers): void {
  for (const [name, { answers: possible }] of Object.entries<Question>(questions)) {
    const answer = answers[name as QuestionName]
    invariant(typeof answer === 'string' && Object.hasOwn(possible, answer), 'argument', () => {
      return `Recommend: expected ${name} to be one of ${Object.keys(possible).join(', ')}, got ${show(answer)}.`
    })
  }
}
