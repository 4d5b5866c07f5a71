/** A process of the mixed load: `side.ts PEER ROLE`. */
import { answer } from '../shared/answer'
import { clientActions } from './clients'
import { mixedPeers } from './peers'
import { serverActions } from './server'

const [name, role] = process.argv.slice(2)
const library = await mixedPeers.find(peer => peer.name === name)?.load()
if (library === undefined) throw new Error(`No server is called ${name}.`)
answer(role === 'mixed-server' ? serverActions(library) : clientActions(library))
