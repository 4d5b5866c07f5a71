/**
 * Turns answers into a guarantee and a type, or reports the answers that conflict.
 *
 * It picks the weakest guarantee that meets the needs, because each stronger one costs availability or latency.
 */

import { invariant, show } from '../../core/base/error'
import { type Guarantee, guarantees } from '../../schema/catalog'
import {
  type FieldAnswers,
  isKept,
  isPlanned,
  type Need,
  needs,
  needsOf,
  type Question,
  type QuestionName,
  questions,
} from './questions'

type Kind = FieldAnswers['kind']

/** The CRDT for each kind of data. */
const merging: { readonly [K in Kind]: string } = {
  value: "lwwRegister('')",
  flag: 'enableWinsFlag()',
  count: 'pnCounter()',
  stock: 'boundedCounter()',
  set: 'addWinsSet<string>()',
  map: 'lwwMap<string>()',
  records: "orMap(struct({ title: lwwRegister(''), done: enableWinsFlag() }))",
  list: 'movableList<string>()',
  text: 'text()',
  tree: 'tree()',
  presence: 'presence<string>()',
}

/** Simpler types, for guarantees that order all writes. */
const replacing: { readonly [K in Kind]?: string } = {
  value: "register('')",
  flag: 'register(false)',
  count: 'register(0)',
  stock: 'register(0)',
  // A strong field has a single writer id, so `presence` would have one slot for all users.
  presence: 'lwwMap<string>()',
}

/** Returns undefined if the guarantee does not support this kind of data. */
function typeText(guarantee: Guarantee, kind: Kind): string | undefined {
  if (guarantee === 'weak') {
    return kind === 'flag' ? 'lwwRegister(false)' : kind === 'value' || kind === 'presence' ? merging[kind] : undefined
  }
  if (guarantee === 'strong') return replacing[kind] ?? merging[kind]
  // A bounded counter splits the stock among devices, and a lost device loses its share. So it is only offered as the
  // weaker alternative.
  if (kind === 'stock' && guarantee !== 'eventual') return undefined
  // Quorum writes have no consensus, so numbers need a CRDT. A register would lose concurrent changes.
  if (guarantee === 'quorum' && (kind === 'value' || kind === 'flag')) return replacing[kind]
  return merging[kind]
}

export function declarationText(guarantee: Guarantee, { kind, offline, order }: FieldAnswers): string | undefined {
  const type = typeText(guarantee, kind)
  if (type === undefined) return undefined
  if (guarantee !== 'bounded') return `${guarantee}(${type})`
  const options = [
    "staleness: '5s'",
    ...(order === 'no' ? ["over: 'causal'"] : []),
    ...(offline === 'yes' ? ["otherwise: 'serve'"] : []),
  ]
  return `bounded(${type}, { ${options.join(', ')} })`
}

/** The result of `recommend`: a declaration, or the reason why none fits. */
export type Advice = Recommendation | Contradiction

/** The declaration that fits the answers. */
export interface Recommendation {
  readonly kind: 'use'
  readonly guarantee: Guarantee
  /** The declaration as code. */
  readonly declaration: string
  /** The reason why no weaker guarantee is enough. */
  readonly because: string
  /**
   * The next weaker guarantee that supports this kind of data, and the need that it misses. Undefined if there is none.
   */
  readonly weaker: Alternative | undefined
  /**
   * The next stronger guarantee that also fits, and its cost. If none fits, the next stronger one and the need that it
   * misses.
   */
  readonly stronger: Alternative | undefined
}

/** Another guarantee for the same field. `but` describes its drawback. */
export interface Alternative {
  readonly guarantee: Guarantee
  readonly declaration: string
  readonly but: string
}

/** Answers that no guarantee can satisfy together. */
export interface Contradiction {
  readonly kind: 'contradiction'
  /** The questions whose answers conflict. */
  readonly between: readonly QuestionName[]
  readonly because: string
  /**
   * Two solutions: one if you change the answer to the first question of `between`, and one if you change all the rest.
   */
  readonly either: readonly [Recommendation, Recommendation]
}

const order = /* @__PURE__ */ (() => (Object.keys(guarantees) as readonly Guarantee[]).filter(isPlanned))()

/**
 * Recommends a guarantee and a type for a field, with the next weaker and stronger alternatives.
 *
 * @throws InvariantError `argument` if an answer is missing or invalid.
 *
 * @example
 * ```ts
 * import { recommend } from 'meldkit/planner'
 *
 * const cart = recommend({
 *   kind: 'set',
 *   lost: 'no',
 *   offline: 'yes',
 *   both: 'yes',
 *   moves: 'no',
 *   order: 'yes',
 *   age: 'any',
 *   exact: 'no',
 * })
 * cart.kind === 'use' && cart.declaration // => 'eventual(addWinsSet<string>())'
 * ```
 *
 * @see docs/command-line.md#explain-and-recommend
 */
export function recommend(answers: FieldAnswers): Advice {
  checkAnswers(answers)
  const found = order.find(guarantee => isFit(guarantee, answers))
  if (found !== undefined) return recommendation(found, answers)
  return contradiction(answers)
}

function isFit(guarantee: Guarantee, answers: FieldAnswers): boolean {
  return declarationText(guarantee, answers) !== undefined && missing(guarantee, answers).length === 0
}

/** Returns the needs that a guarantee does not meet. */
function missing(guarantee: Guarantee, answers: FieldAnswers): readonly Need[] {
  return needsOf(answers).flatMap(([need]) => (isKept(guarantee, need, answers.kind) ? [] : [need]))
}

function recommendation(guarantee: Guarantee, answers: FieldAnswers): Recommendation {
  const at = order.indexOf(guarantee)
  const [weaker] = alternatives(order.slice(0, at).reverse(), answers)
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

function alternatives(others: readonly Guarantee[], answers: FieldAnswers): readonly Alternative[] {
  return others.flatMap(guarantee => {
    const declaration = declarationText(guarantee, answers)
    if (declaration === undefined) return []
    const lost = missing(guarantee, answers)
    const but = lost.length === 0 ? guarantees[guarantee].price : `Not enough: ${listed(lost)}.`
    return [{ guarantee, declaration, but }]
  })
}

/** The reason is the list of needs that the cheapest guarantees miss. */
function becauseOf(guarantee: Guarantee, answers: FieldAnswers): string {
  if (guarantee === 'weak') return 'It meets all the needs at the lowest cost.'
  const basic = guarantee === 'eventual' ? 'weak' : 'eventual'
  const reasons = missing(basic, answers)
  if (reasons.length > 0) return sentence(listed(reasons))
  return 'A weak field holds only one value per writer, so it cannot store this kind of data.'
}

/** Every contradiction is between working offline and a need that requires other replicas. */
function contradiction(answers: FieldAnswers): Contradiction {
  const against = needsOf(answers).filter(([need]) => {
    const both = [need, 'offline'] as const
    return !order.some(guarantee => both.every(each => isKept(guarantee, each, answers.kind)))
  })
  const online = { ...answers, offline: 'no' } as const
  const relaxed = { ...answers, ...Object.fromEntries(against.map(([, question]) => [question, relaxing[question]])) }
  return {
    kind: 'contradiction',
    between: ['offline', ...against.map(([, question]) => question)],
    because:
      `${sentence(listed(['offline', ...against.map(([need]) => need)]))} ` +
      'An offline replica cannot know about writes on other replicas.',
    either: [recommend(online) as Recommendation, recommend(relaxed) as Recommendation],
  }
}

/** The answers that imply no need. */
const relaxing: Partial<FieldAnswers> = { kind: 'count', both: 'yes', moves: 'no', age: 'any', exact: 'no' }

function listed(some: readonly Need[]): string {
  const texts = some.map(need => needs[need])
  return texts.length < 2 ? texts.join('') : `${texts.slice(0, -1).join(', ')}, and ${texts.at(-1)}`
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
}

function checkAnswers(answers: FieldAnswers): void {
  for (const [name, { answers: possible }] of Object.entries<Question>(questions)) {
    const answer = answers[name as QuestionName]
    invariant(typeof answer === 'string' && Object.hasOwn(possible, answer), 'argument', () => {
      return `Recommend: expected ${name} to be one of ${Object.keys(possible).join(', ')}, got ${show(answer)}.`
    })
  }
}
