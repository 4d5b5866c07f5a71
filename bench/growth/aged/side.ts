/** A process of the measurement of old rooms: `side.ts PEER`. */
import { answer } from '../../shared/answer'
import { agedActions } from './actions'

answer(agedActions(await (process.argv[2] === 'yjs' ? import('./yjs') : import('./meldkit'))))
