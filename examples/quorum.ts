// The code of docs/guarantees/quorum.md: three stations with a notice board, and what the checker says of it.

// #region open
import { pnCounter, quorum, quorumLevel, register } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub() // in place of a network
/** Takes one of the three away from the others, or brings it back. */
const cut = (isCut: boolean) => {
  for (const other of ['north', 'south']) hub[isCut ? 'cut' : 'heal']('west', other)
}

const schema = {
  notice: quorum(register('')),
  votes: quorum(pnCounter()),
  // Read from one member, written to all.
  gate: quorum(register('shut'), { read: 1, write: 'all' }),
}
const members = ['north', 'south', 'west']
const [north, south, west] = await Promise.all(
  members.map(replica => open(schema, { replica, members, peers: [hub.transport(replica)] })),
)
// #endregion
if (north === undefined || south === undefined || west === undefined) throw new Error('three stations')

// #region use
const written = await north.notice.write('closed at noon', { deadline: '5s' })
written.kind // => 'ok'
const seen = await west.notice.read({ deadline: '5s' })
seen.kind === 'ok' && seen.value // => 'closed at noon'

const votes = await Promise.all(
  [north, south, west].map(station => station.votes.change(votes => votes.increment(), { deadline: '5s' })),
)
votes.every(({ kind }) => kind === 'ok') // => true
const counted = await south.votes.read({ deadline: '5s' })
counted.kind === 'ok' && counted.value // => 3
// #endregion

// #region level
const worth = quorumLevel(schema.notice, members)
worth.level // => 'regular'
worth.missing // => 'A read can miss a value that an earlier read returned. Use repair `awaited`.'
quorumLevel(quorum(register(''), { repair: 'awaited' }), members).level // => 'linearizable'
quorumLevel(quorum(pnCounter(), { repair: 'awaited' }), members).level // => 'monotonic'
quorumLevel(quorum(register(''), { read: 1, write: 2 }), members).missing // => 'Use read: 2 or write: 3.'
// #endregion

// #region partition
cut(true)
const majority = await north.votes.change(votes => votes.increment(), { deadline: '5s' })
majority.kind // => 'ok'
const alone = await west.votes.change(votes => votes.increment(), { deadline: 50 })
alone.kind === 'ok' // => false
cut(false)

// #endregion

// #region linearizable
import { checkRegister, checkRegular, historyRecorder } from 'meldkit/check'

const recorder = historyRecorder()
cut(true)
// It takes all three to write. Two have it, and nobody can say what becomes of it.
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
// #endregion

// #region resume
if (opened.kind !== 'unknown') throw new Error('This write cannot be finished yet.')
const again = await north.gate.write('open', { operation: opened.operation, deadline: '5s' })
again.kind // => 'ok'
const later = await west.gate.read({ deadline: '5s' })
later.kind === 'ok' && later.value // => 'open'
// #endregion

await Promise.all([north, south, west].map(station => station.close()))
