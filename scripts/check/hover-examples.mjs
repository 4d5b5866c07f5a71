// Part of `npm run check:package`: compiles each `@example` of src/ in strict TypeScript against the installed package.
// test/system/docstrings.test.ts runs the same examples.

import { spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../ensure-install.mjs'

const compilerOptions = {
  strict: true,
  target: 'es2022',
  lib: ['es2023', 'dom', 'dom.iterable'],
  module: 'nodenext',
  types: ['node'],
  skipLibCheck: true,
  noEmit: true,
}

/** An example with a type error, which proves that the compiler has read the package's types. */
const mutant = { place: 'mutant.ts:1', code: "import { pnCounter, replica } from 'meldkit'\nreplica(pnCounter(), 1)" }

/** Returns the compiler's errors for `examples`, each with its line in src/. `folder` has the installed package. */
export function typeErrorsOf(examples, folder) {
  const all = [mutant, ...examples]
  const project = join(folder, 'hover-examples')
  rmSync(project, { recursive: true, force: true })
  mkdirSync(project)
  for (const [index, { code }] of all.entries()) writeFileSync(join(project, `${index}.mts`), code)
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }))

  const compiler = join(root, 'node_modules', 'typescript-native', 'bin', 'tsc')
  const options = { cwd: project, encoding: 'utf8' }
  const { stdout, stderr } = spawnSync(process.execPath, [compiler, '--pretty', 'false'], options)
  const located = stdout.replace(/^(\d+)\.mts\((\d+),\d+\)/gm, (_, index, line) => {
    const [path, first] = all[index].place.split(':')
    return `src/${path}:${Number(first) + Number(line) - 1}`
  })
  // The further lines of an error are indented.
  const errors = located.trim().split(/\n(?=\S)/)
  const isOfMutant = error => error.startsWith('src/mutant.ts:2: error TS2345')
  if (!errors.some(isOfMutant)) throw new Error(`The compiler did not check the examples.\n${located}${stderr}`)
  return errors.filter(error => !isOfMutant(error))
}
