// Runs each file of examples/ and examples/which/ in its own process, as a reader would. The other folders are larger
// programs with their own tests.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../ensure-install.mjs'
import { runEachTs } from '../run-ts.mjs'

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
