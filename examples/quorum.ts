// The code of docs/guarantees/quorum.md: three stations share a notice board.

// #region use
import { pnCounter, quorum, quorumLevel, register } from 'meldkit'
import { checkRegister, checkRegular, historyRecorder } from 'meldkit/check'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub() // simulates a network
const schema = {
  notice: quorum(register('')),
  votes: quorum(pnCounter()),
  gate: quorum(register('shut'), { read: 1, write: 'all' }),
}
const members = ['north', 'south', 'west']
const start = (replica: string) => open(schema, { replica, members, peers: [hub.transport(replica)] })
const [north, south, west] = await Promise.all([start('north'), start('south'), start('west')])

await north.notice.write('Closed')
const notice = await west.notice.read()
notice.kind === 'ok' && notice.value // => 'Closed'
// #endregion

const votes = await Promise.all(
  [north, south, west].map(station => station.votes.change(votes => votes.increment(), { deadline: '5s' })),
)
votes.every(({ kind }) => kind === 'ok') // => true
const counted = await south.votes.read({ deadline: '5s' })
counted.kind === 'ok' && counted.value // => 3

// #region level
quorumLevel(schema.notice, members).level // => 'regular'
quorumLevel(quorum(register(''), { repair: 'awaited' }), members).level // => 'linearizable'
quorumLevel(quorum(pnCounter(), { repair: 'awaited' }), members).level // => 'monotonic'
// #endregion

/** Disconnects or reconnects the third station. */
const cut = (isCut: boolean) => {
  for (const other of ['north', 'south']) hub[isCut ? 'cut' : 'heal']('west', other)
}

cut(true)
const majority = await north.votes.change(votes => votes.increment(), { deadline: '5s' })
majority.kind // => 'ok'
const alone = await west.votes.change(votes => votes.increment(), { deadline: 50 })
alone.kind === 'ok' // => false
cut(false)

// The default is regular, but not linearizable.
const recorder = historyRecorder()
cut(true)
// The write needs all three members and reaches two, so its outcome is unknown.
const opening = recorder.invoke('north', { name: 'write', input: 'open' })
const opened = await north.gate.write('open', { deadline: 100 })
opened.kind // => 'unknown'
recorder.unknown(opening)

for (const [name, station] of [
  ['north', north],
  ['west', west],
] as const) {
  const reading = recorder.invoke(name, { name: 'read' })
  const gate = await station.gate.read({ deadline: '5s' })
  if (gate.kind === 'ok') recorder.ok(reading, { output: gate.value })
}
const history = recorder.history()
history.flatMap(({ output }) => output ?? []) // => ['open', 'shut']
checkRegular(history, 'weak', { initial: 'shut' }).kind // => 'ok'
const verdict = checkRegister(history, { initial: 'shut' })
verdict.kind === 'violation' && verdict.anomaly // => 'new-old inversion'
cut(false)

// A retry with the same operation id finishes the write.
if (opened.kind !== 'unknown') throw new Error('This write cannot be finished yet.')
const again = await north.gate.write('open', { operation: opened.operation, deadline: '5s' })
again.kind // => 'ok'
const later = await west.gate.read({ deadline: '5s' })
later.kind === 'ok' && later.value // => 'open'

await Promise.all([north, south, west].map(station => station.close()))
