// `npm run notes`: shared notes, with a page for each editor.

import { runTs } from './run-ts.mjs'

process.exitCode = await runTs('examples/editors/notes/main.ts', [])
