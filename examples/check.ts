// The code of docs/check.md: recording operations and checking them against a guarantee.

// #region record
import { checkRegister, historyRecorder, verdictText } from 'meldkit/check'

const recorder = historyRecorder()
const write = recorder.invoke('alice', { name: 'write', key: 'price', input: 12 })
recorder.ok(write)
const read = recorder.invoke('bob', { name: 'read', key: 'price' })
recorder.ok(read, { output: 0 }) // from an outdated cache

const verdict = checkRegister(recorder.history(), { initial: 0 })
console.log(verdictText(verdict)) // linearizability: violated (stale read). …

// #endregion

import assert from 'node:assert/strict'
import {
  checkCausal,
  checkLinearizable,
  checkTransactions,
  historyText,
  parseHistory,
  timeStaleness,
} from 'meldkit/check'

assert.match(verdictText(verdict), /^linearizability: violated \(stale read\)/)

// The same history satisfies weaker guarantees. Times are event numbers here, so the lag is one event.
const history = recorder.history()
checkCausal(history, 'CCv', { initial: 0 }).kind // => 'ok'
timeStaleness(history, { initial: 0 }).lag // => 1

const lines = historyText(history)
const records = lines.split('\n')
records[0] // => '{"process":"alice","key":"price","name":"write","input":12,"outcome":"ok","call":1,"return":2}'
checkRegister(parseHistory(lines), { initial: 0 }).kind // => 'violation'

// #region model
import { illegal, type Model } from 'meldkit/check'

// The state is true once the seat is sold. Only the first purchase returns true.
const seat: Model<boolean> = {
  name: 'seat',
  initial: false,
  isRead: ({ output }) => output === false,
  step: (isSold, { outcome, output }) => (outcome === 'ok' && output === isSold ? illegal : true),
}
// #endregion

for (const [output, kind] of [
  [true, 'violation'],
  [false, 'ok'],
] as const) {
  const sales = historyRecorder()
  const [first, second] = ['till-1', 'till-2'].map(till => sales.invoke(till, { name: 'buy', key: 'A7' }))
  sales.ok(first!, { output: true })
  sales.ok(second!, { output })
  assert.equal(checkLinearizable(seat, sales.history()).kind, kind)
}

import { isolationReport } from 'meldkit/check'

// Write skew: two doctors are on call. Each sees that the other has not left, and leaves.
const ward = historyRecorder()
const [ann, ben] = ['ann', 'ben'].map(name => ward.invoke(name, { name: 'txn' }))
ward.ok(ann!, {
  output: [
    ['r', 'ben left', []],
    ['append', 'ann left', 1],
  ],
})
ward.ok(ben!, {
  output: [
    ['r', 'ann left', []],
    ['append', 'ben left', 1],
  ],
})
isolationReport(ward.history()) // => { holds: ['read committed', 'snapshot isolation'], anomalies: ['G2'] }
assert.match(
  verdictText(checkTransactions(ward.history(), 'serializable')),
  /^serializable: violated \(G2\). No valid order exists: ann \(1 to 3\) comes before ben \(2 to 4\), whose 1/,
)
