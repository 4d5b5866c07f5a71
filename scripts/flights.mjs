// `npm run flights`: the full run of the flights example, with the options of `npm start`.

import { runTs } from './run-ts.mjs'

process.exitCode = await runTs('examples/flights/main.ts', process.argv.slice(2), process.env.INIT_CWD)
