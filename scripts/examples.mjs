// `npm run examples`: runs each file of examples/ as a reader would, in a process of its own. A folder in examples/ is
// a program with its own main.ts, but for `which`, which holds small ones.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './ensure-install.mjs'
import { runEachTs } from './run-ts.mjs'

const files = ['', 'which/']
  .flatMap(folder => readdirSync(join(root, 'examples', folder)).map(file => `examples/${folder}${file}`))
  .filter(file => /\.tsx?$/.test(file))
  .sort()
let last = ''
const status = await runEachTs(files, file => {
  last = file
  console.log(file)
})
if (status === 0) console.log(`${files.length} examples ran.`)
else {
  console.error(`${last} ended with exit code ${status}.`)
  process.exitCode = 1
}
