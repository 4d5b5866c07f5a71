/** A process that measures one peer in one job, or checks its laws, and prints the result as a line of JSON. */
import { convergence, type Verdicts } from './convergence'
import { jobs, summaryJobs } from './jobs'
import { samplesNote } from './jobs/job'
import { peers, type Shape, shapes } from './peers'
import type { Library } from './peers/peer'

/** A library's data types, and the convergence verdict of each. */
export interface About {
  readonly shapes: readonly Shape[]
  readonly laws: Verdicts
}

// The third argument is a job's scale, or for `about` the comma-separated types to check. A fourth selects one column.
const [jobName, peerName, argument, column] = process.argv.slice(2) as [string, string, string, string?]
const peer = peers.find(({ name }) => name === peerName)
if (peer === undefined) throw new Error(`No peer is called ${peerName}.`)
// Libraries may print too, so the result has a prefix.
console.log(`\nresult ${JSON.stringify(resultOf(await peer.load()) ?? null)}`)
// Some libraries leave handles open.
process.exit(0)

function resultOf(library: Library): unknown {
  if (jobName === 'about') {
    const about: About = {
      shapes: shapes.filter(shape => library[shape] !== undefined),
      laws: convergence(library, argument.split(',')),
    }
    return about
  }
  const job = [...jobs, ...summaryJobs].find(({ name }) => name === jobName)
  const measured = job?.run(library, { peer: peerName, scale: Number(argument), ...(column && { column }) })
  const note = [measured?.note, samplesNote()].filter(Boolean).join('; ')
  return measured && { ...measured, ...(note !== '' && { note }) }
}
