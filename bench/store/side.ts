/** A process of a measurement of stores: `side.ts STORE`. */

import { answer } from '../shared/answer'
import { actionsOf } from './actions'
import { storePeers } from './peers'

const peer = storePeers.find(({ name }) => name === process.argv[2])
if (peer === undefined) throw new Error(`No store is called ${process.argv[2]}.`)
answer(actionsOf(await peer.load()))
