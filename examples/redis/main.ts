// `npm run redis`: five Redis servers as one register, with two of them killed and the history checked.

import { checkRegister, verdictText } from 'meldkit/check'
import { missing } from '../../scripts/servers/programs'
import { reportText, runRedis } from './run'

const reason = missing('redis')
if (reason === undefined) {
  const report = await runRedis({ seconds: 4, clients: 8, registers: 3, log: console.log })
  const verdict = checkRegister(report.history)
  console.log(reportText(report))
  console.log(verdictText(verdict))
  process.exitCode = verdict.kind === 'ok' ? 0 : 1
} else {
  console.error(reason)
  process.exitCode = 2
}
