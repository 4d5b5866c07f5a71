// Describes a failure of the specification in plain words.

import type { Failure } from './explore'
import * as spec from './spec'
import { changeNames, nodeNames } from './steps'

const capitalized = (text: string) => text[0]!.toUpperCase() + text.slice(1)

/** A message that arrives at once takes one line. */
function linesOf(steps: readonly string[]): string[] {
  const text = steps.join('\n').replace(/sends (\w+) (".*")\n\1 receives \2/g, 'sends $1 $2, which arrives')
  return text.split('\n').map(step => `  ${capitalized(step)}.`)
}

function describe(data: spec.Data): string {
  const sets = [
    [spec.accepted(data), 'accepted'],
    [data.rejected, 'rejected'],
    [data.missing & data.confirmed, 'missing'],
    [data.outbox, 'in the outbox'],
  ] as const
  return sets.flatMap(([changes, how]) => (changes ? `${changeNames[changes]} ${how}` : [])).join(', ') || 'nothing'
}

export function failureText({ promise, path, sequel, state }: Failure): string {
  const outcome = state.nodes.map(
    ({ memory, disk }, at) => `  ${capitalized(nodeNames[at]!)} has ${describe(memory)}. On disk: ${describe(disk)}.`,
  )
  const rest = sequel ? ['Then, for example:', ...linesOf(sequel), '  From here on, they repeat themselves.'] : []
  return ['Steps:', ...linesOf(path), ...rest, 'In the end:', ...outcome, `Broken: ${promise}`].join('\n')
}
