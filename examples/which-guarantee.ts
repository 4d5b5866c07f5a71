// The code of docs/which-guarantee.md.

// #region explain
import { register, strong } from 'meldkit'
import { explain } from 'meldkit/planner'

const stock = explain(strong(register(10)), { members: ['fra', 'ams', 'nyc'], latency: 40 })
stock.write.latencyMs.p50 // => 165
stock.split.smaller.write // => 'fails'
// #endregion
