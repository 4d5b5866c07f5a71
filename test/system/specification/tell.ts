// Tells a failure of the specification in plain words.

import type { Failure } from './explore'
import * as spec from './spec'
import { changeNames, nodeNames } from './steps'

const sentence = (text: string) => `${text[0]!.toUpperCase()}${text.slice(1)}.`

/** Gives a message one line if it arrives at once. */
function linesOf(path: readonly string[]): string[] {
  const joined = path.join('\n').replace(/sends (\w+) (".*")\n\1 receives \2/g, 'sends $1 $2, which arrives')
  return joined.split('\n').map((step, at) => `${`${at + 1}`.padStart(4)}. ${sentence(step)}`)
}

function describe(data: spec.Data): string {
  const sets = [
    [spec.accepted(data), 'as accepted'],
    [data.rejected, 'as rejected'],
    [data.missing & data.confirmed, 'as missing'],
    [data.outbox, 'in the outbox'],
  ] as const
  return sets.flatMap(([changes, how]) => (changes ? `${changeNames[changes]} ${how}` : [])).join(', ') || 'nothing'
}

export function tell({ promise, path, state }: Failure): string {
  const outcome = state.nodes.map(({ memory, disk }, at) =>
    sentence(`${nodeNames[at]} has ${describe(memory)}; the disk has ${describe(disk)}`),
  )
  return [...linesOf(path), '', ...[...outcome, `Broken: ${promise}`].map(line => `  ${line}`)].join('\n')
}
