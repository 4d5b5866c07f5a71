/** `meldkit recommend`: asks about a field, and recommends a guarantee and a type. */
import { type FieldAnswers, type Question, type QuestionName, questions } from '../../guarantees/planner/questions'
import { type Advice, type Recommendation, recommend } from '../../guarantees/planner/recommend'
import { oneOf, parseCommand } from './arguments'
import { type ExitCode, exitCode, type Shell, usageError } from './shell'
import { prettyJson, table } from './terminal'

const optionNames = ['answers'] as const
const names = Object.keys(questions) as readonly QuestionName[]

/** Exits with 1 if the answers contradict each other. */
export async function recommendCommand(args: readonly string[], shell: Shell): Promise<ExitCode> {
  const [values, files] = parseCommand('recommend', args, optionNames)
  if (files.length > 0) {
    usageError(`meldkit recommend takes no files, got ${files.join(' ')}. Pass answers with --answers.`)
  }
  const answers = values.answers === undefined ? await promptAnswers(shell) : answersOf(values.answers)
  if (answers === undefined) return exitCode.interrupted
  const advice = recommend(answers)
  shell.out(values.json ? prettyJson({ answers, advice }) : adviceText(advice))
  return advice.kind === 'use' ? exitCode.ok : exitCode.problem
}

/** Answers such as `kind=set,offline=yes`. */
function answersOf(text: string): FieldAnswers {
  const given = new Map<string, string>()
  for (const part of text.split(',')) {
    const [name = '', answer = ''] = part.split('=').map(word => word.trim())
    if (!Object.hasOwn(questions, name)) {
      usageError(`--answers: there is no question ${JSON.stringify(name)}, only ${names.join(', ')}.`)
    }
    given.set(name, answer)
  }
  const missing = names.filter(name => !given.has(name))
  if (missing.length > 0) {
    const [name] = missing as [QuestionName]
    const choice = Object.keys(questions[name].answers).join('|')
    usageError(`--answers: ${missing.join(', ')} ${missing.length === 1 ? 'is' : 'are'} missing; ${name}=${choice}.`)
  }
  const entries = names.map(name => {
    return [name, oneOf(`answers ${name}`, given.get(name) as string, Object.keys(questions[name].answers))]
  })
  return Object.fromEntries(entries) as FieldAnswers
}

/** Asks one question after another; undefined when the terminal was closed. */
async function promptAnswers(shell: Shell): Promise<FieldAnswers | undefined> {
  const { ask } = shell
  if (ask === undefined) {
    usageError(
      'Cannot ask questions without a terminal. Pass --answers; `npx meldkit help recommend` lists the questions.',
    )
  }
  const answers: Partial<Record<QuestionName, string>> = {}
  for (const name of names) {
    const answer = await choose(questions[name], shell, ask)
    if (answer === undefined) return undefined
    answers[name] = answer
  }
  return answers as FieldAnswers
}

/** Prompts until the input is an answer, a unique prefix of one, or its number. */
async function choose(
  { ask: question, answers }: Question,
  shell: Shell,
  ask: NonNullable<Shell['ask']>,
): Promise<string | undefined> {
  const words = Object.keys(answers)
  shell.err(
    `\n${question}\n${table(words.map((word, at) => [`  ${at + 1}`, word.padEnd(8), answers[word] as string]))}`,
  )
  for (;;) {
    const given = (await ask('> '))?.trim().toLowerCase()
    if (given === undefined) return undefined
    const fitting = given === '' ? [] : words.filter((word, at) => word.startsWith(given) || given === String(at + 1))
    const chosen = words.find(word => word === given) ?? (fitting.length === 1 ? fitting[0] : undefined)
    if (chosen !== undefined) return chosen
    shell.err(`Enter one of ${words.join(', ')}, or its number.\n`)
  }
}

function adviceText(advice: Advice): string {
  if (advice.kind === 'use') return recommendationText(advice)
  const { because, either, between } = advice
  const [first, ...others] = between
  const [online, relaxed] = either
  return (
    `These answers contradict each other: ${between.join(', ')}.\n${because}\n\n` +
    `If you change the answer to ${first}:\n${recommendationText(online)}\nIf you change the ` +
    `${others.length === 1 ? 'answer' : 'answers'} to ${others.join(' and ')}:\n${recommendationText(relaxed)}`
  )
}

function recommendationText({ declaration, because, weaker, stronger }: Recommendation): string {
  const row = (label: string, code: string, text: string) => `${label.padEnd(10)}${code}\n${' '.repeat(10)}${text}\n`
  const alternative = (label: string, other: typeof weaker) => (other ? row(label, other.declaration, other.but) : '')
  return row('use', declaration, because) + alternative('weaker', weaker) + alternative('stronger', stronger)
}
