// `npm run notes`: starts the server of the shared notes.

import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { serve } from './server'

const { url, close } = await serve(Number(process.env.PORT ?? 8080), classicLevelStorage('.reports/notes-data'))
console.log(`Open ${url}/?name=Alice and ${url}/?name=Bob in two windows. Ctrl-C stops the server.`)
process.once('SIGINT', () => void close())
