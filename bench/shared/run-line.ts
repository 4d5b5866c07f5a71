/** Lines that all pages of results share. */
import { cpus, totalmem } from 'node:os'
import { machineLoad } from './machine-load'

export interface RunInfo {
  readonly seed?: number
  readonly minutes: number
  readonly loadBefore?: number | undefined
  readonly versions?: ReadonlyMap<string, string>
}

/** The day, the machine and the command of a run, and the versions of the other libraries. */
export function runLine({
  part,
  seed,
  minutes,
  loadBefore,
  versions = new Map(),
}: RunInfo & { readonly part: string }): string {
  const command = ['npm run bench --', part, seed === undefined ? '' : `--seed ${seed}`]
  const libraries = [...versions].map(([name, version]) => `${name}@${version}`)
  const took = `\`${command.filter(Boolean).join(' ')}\`, about ${Math.ceil(minutes)} min.`
  return [machine(), took, machineLoad(loadBefore), libraries.length > 0 ? `Versions: ${libraries.join(', ')}.` : '']
    .join(' ')
    .trim()
}

function machine(): string {
  const processors = cpus()
  const date = new Date().toISOString().slice(0, 10)
  return (
    `Measured on ${date}: ${processors[0]?.model.trim()}, ${processors.length} cores, ` +
    `${Math.round(totalmem() / 2 ** 30)} GB memory, Node ${process.version}, ${process.platform} ${process.arch}.`
  )
}

export type Verdict = 'met' | 'missed' | 'not measured'

/** The goals below a table, grouped by verdict. Empty if there are none. */
export function goalsLine(goals: readonly (readonly [text: string, verdict: Verdict])[]): string {
  return (['met', 'missed', 'not measured'] as const)
    .flatMap(verdict => {
      const texts = goals.filter(goal => goal[1] === verdict).map(([text]) => text)
      return texts.length === 0 ? [] : [`Goals ${verdict}: ${texts.join('; ')}.`]
    })
    .join(' ')
}

export const verdictOf = (value: number | undefined, most: number): Verdict =>
  value === undefined ? 'not measured' : value <= most ? 'met' : 'missed'

/** Joins the paragraphs that are not empty. */
export const paragraphs = (...texts: readonly string[]): string => texts.filter(Boolean).join('\n\n')
