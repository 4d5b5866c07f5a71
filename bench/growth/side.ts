/** A process of a measurement of growth: `side.ts PEER`. */
import { answer } from '../shared/answer'
import { growthActions } from './actions'
import { growthPeers } from './peers'

const peer = growthPeers.find(({ name }) => name === process.argv[2])
if (peer === undefined) throw new Error(`No library is called ${process.argv[2]}.`)
answer(growthActions(await peer.load()))
