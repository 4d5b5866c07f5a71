/**
 * The declaration of a datum as code, from what it is and the guarantee that it needs.
 */
import type { Guarantee } from '../../schema/catalog'
import type { FieldAnswers } from './questions'

type Kind = FieldAnswers['kind']

/** The type that merges what several write at once. */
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

/** The type where one write comes after the other. */
const replacing: { readonly [K in Kind]?: string } = {
  value: "register('')",
  flag: 'register(false)',
  count: 'register(0)',
  stock: 'register(0)',
  // Strong data have one writer, which would have one slot for all: so each writes under its own name.
  presence: 'lwwMap<string>()',
}

/** The type of a datum, as code; undefined where the guarantee has none for it. */
export function typeText(guarantee: Guarantee, kind: Kind): string | undefined {
  if (guarantee === 'weak') {
    return kind === 'flag' ? 'lwwRegister(false)' : kind === 'value' || kind === 'presence' ? merging[kind] : undefined
  }
  if (guarantee === 'strong') return replacing[kind] ?? merging[kind]
  // Rights end with the store that holds them: a bounded counter is the weaker choice that is told of, and never
  // enough.
  if (kind === 'stock' && guarantee !== 'eventual') return undefined
  // Quorum data are not agreed on: numbers are joined, or one of two changes would be overwritten.
  if (guarantee === 'quorum' && (kind === 'value' || kind === 'flag')) return replacing[kind]
  return merging[kind]
}

/** The whole declaration. */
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
