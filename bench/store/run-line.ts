/** Lines that all sections of docs/benchmarks.md share. */
import { machineLoad } from './machine-load'

export interface RunInfo {
  readonly seed: number
  readonly minutes: number
  readonly versions: ReadonlyMap<string, string>
}

/** The command that repeats a part of the page, and the conditions of the run. */
export function runLine({ part, seed, minutes, versions }: RunInfo & { readonly part: string }): string {
  const command = ['npm run bench --', part, `--seed ${seed}`].filter(Boolean).join(' ')
  const libraries = [...versions].map(([name, version]) => `${name}@${version}`)
  return `\`${command}\`, about ${Math.ceil(minutes)} minutes. ${machineLoad()} Versions: ${libraries.join(', ')}.`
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
