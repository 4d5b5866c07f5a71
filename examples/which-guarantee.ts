// The code of docs/which-guarantee.md.

// #region recommend
import { recommend } from 'meldkit/planner'

const advice = recommend({
  kind: 'records', // tasks by id, say
  lost: 'no', // what was written stays
  offline: 'yes', // it can always be read and written
  both: 'yes', // both of two who write at the same time may succeed
  moves: 'no', // on another device it may come later
  order: 'no', // nothing comes before what it builds on
  age: 'any',
  exact: 'no', // what was true lately will do
})
advice.kind === 'use' && advice.guarantee // => 'causal'
advice.kind === 'use' && advice.because // => 'Changes must appear in causal order.'
advice.kind === 'use' && advice.weaker?.guarantee // => 'eventual'

// #endregion

// #region explain
import { register, strong } from 'meldkit'
import { explain, explainText } from 'meldkit/planner'

const topology = {
  members: ['frankfurt', 'amsterdam', 'new-york'],
  latency: 40, // one way, in ms
  links: [{ between: ['frankfurt', 'amsterdam'], latency: 4 }],
  writers: ['new-york'],
  readers: ['new-york'],
} as const
const stock = explain(strong(register(10)), topology)
stock.write.latencyMs.p50 // => 81
stock.split.smaller // => { members: 1, read: 'fails', write: 'fails' }
explainText(stock).split('\n')[2] // => '  read       1 round trip, 4 messages, 81 ms, 99.99 % available'
// #endregion
