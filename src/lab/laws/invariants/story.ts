/** Writes a history that breaks the invariant, and the remedy, as text. */

import * as fc from 'fast-check'
import { textOf } from '../../../codec/plain'
import { pathText } from '../../../core/base/error'
import { escapeControls } from '../../../core/base/log-text'
import { groupBy } from '../../check/collections'
import { countText } from '../../check/report-text'
import { type Breach, errorText } from './copies'
import { sizeOf } from './features'
import { mapLeaves } from './inputs'
import { type Field, isRegister, type Model } from './model'
import { type Entry, entriesOf, type RunStep, type World } from './world'

/** Returns the numbered steps that lead to a violation, and the values that break the rule. */
export function historyText(world: World): string {
  const entries = entriesOf(world)
  const lineOfCall = new Map<number, number>()
  const lines = world.setup.steps.map(step => `Replica ${world.names[step.replica]} runs ${callText(step)}`)
  if (lines.length > 0) lines.push('All replicas receive these changes')
  entries.forEach((entry, i) => {
    const { step } = entry
    if (step.kind === 'run') lineOfCall.set(step.id, lines.length + 1)
    if (step.kind !== 'receive') return void lines.push(actionText(world, entry))
    const what = receivedText(world, entries, step, lineOfCall.get(step.id) as number)
    const previous = entries[i - 1]?.step
    if (previous?.kind === 'receive' && previous.replica === step.replica) lines.push(`${lines.pop()}, then ${what}`)
    else lines.push(`Replica ${world.names[step.replica]} receives ${what}`)
  })
  const broken = world.broken as NonNullable<World['broken']>
  return [
    ...lines.map((line, i) => `${i + 1}. ${escapeControls(line)}.`),
    breachText(`Replica ${world.names[broken.replica]} now shows`, broken),
  ].join('\n')
}

/** Returns the values of a breach, one field per line. `subject` begins the sentence. */
export function breachText(subject: string, { values, thrown }: Breach): string {
  return [
    `${subject} values that break the invariant:`,
    ...Object.entries(values).map(([name, value]) => `  ${nameText(name)}: ${escapeControls(valueText(value))}`),
    ...(thrown === undefined ? [] : [`The invariant threw ${escapeControls(errorText(thrown.error))}`]),
  ].join('\n')
}

function actionText({ model, names }: World, { step, written, isWaiting }: Entry): string {
  const who = `Replica ${names[step.replica]}`
  const fields = fieldsText(model, written)
  if (step.kind === 'expire')
    return `${who} loses the value of ${step.writer} in ${fieldsText(model, [step.field])}, because it expires`
  if (step.kind !== 'run')
    return `${who} ${isWaiting ? 'continues' : 'finishes'} its operation${fields && ` and writes ${fields}`}`
  const call = callText(step)
  if (!isWaiting) return `${who} runs ${call}`
  return `${who} starts ${call} and has ${fields === '' ? 'only read' : `sent its write to ${fields}`} so far`
}

function callText({ operation, input, series }: RunStep): string {
  const call = `${nameText(operation.name)}(${operation.input === undefined ? '' : inputText(input)})`
  if (series === undefined) return call
  const counts = [...groupBy(series, each => each.operation)].map(
    ([{ name }, calls]) => `${nameText(name)} ${countText(calls.length, 'time')}`,
  )
  const summary = counts.length === 1 ? counts.join() : `${counts.join(' and ')} in turn`
  return operation.input === undefined ? summary : `${summary}, ending with ${call}`
}

function valueText(value: unknown): string {
  const text = textOf(value)
  if (text.length <= 2000) return text
  const size = sizeOf(value)
  return `${text.slice(0, 200)}… (${size === undefined ? 'shortened' : `size ${size}`})`
}

/** Names the fields of a change only if its operation has written other fields too. */
function receivedText(
  world: World,
  entries: readonly Entry[],
  { id, fields }: { readonly id: number; readonly fields: readonly number[] },
  line: number,
): string {
  const run = entries.find(({ step }) => step.kind === 'run' && step.id === id) as Entry
  const isWhole = !run.isWaiting && run.written.length === fields.length
  const part = isWhole ? '' : `the write to ${fieldsText(world.model, fields)} of `
  return `${part}step ${line} from ${world.names[run.step.replica]}`
}

/** Describes how to declare the `raised` fields, and the fields that must change `together`. */
export function adviceText(raised: readonly Field[], together: readonly Field[]): string {
  const remedies = (['eventual', 'causal', 'strong'] as const).flatMap(level => {
    const fields = raised.filter(field => field.level === level && !together.includes(field))
    const bounded = fields.filter(field => level === 'causal' && field.declared.guarantee === 'bounded')
    const plain = fields.filter(field => !bounded.includes(field))
    return [
      ...(plain.length === 0 ? [] : [`Make ${listText(plain)} ${level}.`]),
      ...(bounded.length === 0 ? [] : [`Declare ${listText(bounded)} with over: 'causal'.`]),
    ]
  })
  if (together.length === 0) return remedies.join('\n')
  const how = together.every(field => isRegister(field.type))
    ? 'Give them the same group, and change them with store.update.'
    : `Put them in one field: strong(struct({ ${together.map(field => nameText(field.name)).join(', ')} })).`
  const why = `Make ${listText(together)} strong and change them together. Separate strong fields are not enough.`
  return [...remedies, why, how].join('\n')
}

function fieldsText(model: Model, indexes: readonly number[]): string {
  return listText(indexes.map(at => model.fields[at] as Field))
}

/** Lists the names of fields or operations: `a, b and c`. */
export function listText(items: readonly { readonly name: string }[]): string {
  const names = items.map(({ name }) => nameText(name))
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

function nameText(name: string): string {
  return escapeControls(pathText([name]).replace(/^\[(.*)\]$/s, '$1'))
}

/** Inputs need not be JSON. Records lose the `__proto__: null` that fast-check gives to some of them. */
export function inputText(input: unknown): string {
  return fc.stringify(mapLeaves(input, leaf => leaf))
}
