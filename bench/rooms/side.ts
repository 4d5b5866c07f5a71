/** A process of this benchmark: `side.ts PEER ROLE`. */
import { answer } from '../shared/answer'
import { clientActions, serverActions } from './actions'
import { roomPeers } from './peers'

const [name, role] = process.argv.slice(2)
const library = await roomPeers.find(peer => peer.name === name)?.load()
if (library === undefined) throw new Error(`No server is called ${name}.`)
answer(role === 'server' ? serverActions(library) : clientActions(library))
