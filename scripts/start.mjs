// `npm start`: installs when needed, then runs the flights example: the short run, or with options what they ask for.
// npm changes to the project's folder; INIT_CWD is where the user was, so that `--input my.json` means their file.

import { runTs } from './run-ts.mjs'

const args = process.argv.slice(2)
const program = args.length === 0 ? 'examples/flights/demo/main.ts' : 'examples/flights/main.ts'
process.exitCode = await runTs(program, args, process.env.INIT_CWD)
