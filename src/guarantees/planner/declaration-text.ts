/** Writes the declaration of a field as code. */
import type { Guarantee } from '../../schema/catalog'
import type { FieldAnswers } from './questions'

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
export function typeText(guarantee: Guarantee, kind: Kind): string | undefined {
  if (guarantee === 'weak') {
    return kind === 'flag' ? 'lwwRegister(false)' : kind === 'value' || kind === 'presence' ? merging[kind] : undefined
  }
  if (guarantee === 'strong') return replacing[kind] ?? merging[kind]
  // A lost device loses its quota, so a bounded counter is only offered as the weaker alternative.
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
