// The form of a mutant that breaks an invariant, and the run that shows it.

import type { SourceMutant } from '../../../support/source-mutants'
import { inWorld, type World } from '../../../support/world/world'
import { checkingStores } from '../checker'

/** Runs real nodes, and resolves to the findings of the checker. Mutants that share a run save time. */
export type Run = () => Promise<readonly string[]>

export interface Mutant extends SourceMutant {
  readonly run: Run
}

/** One mutant for each sentence. */
export type Mutants<Invariants> = { readonly [Sentence in keyof Invariants]: Mutant }

/** Runs a script with real stores. An error after a finding is ignored, since the mutant has caused it. */
export const script =
  (body: (world: World) => Promise<unknown>): Run =>
  async () => {
    const findings: string[] = []
    const run = () => inWorld({ eventsMax: 20_000 }, body)
    await checkingStores(finding => findings.push(finding), run).catch(error => {
      if (findings.length === 0) throw error
    })
    return findings
  }
