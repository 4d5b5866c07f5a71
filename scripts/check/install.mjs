// Installs the package as users do, outside of the checkout, and runs the programs of README.md there: as an ES module,
// as CommonJS, and as type-checked TypeScript. It also follows each link in the README's table of primitives, and runs
// the first example of that guide. Then it mixes two copies in a pnpm workspace.
//
// The git URL installs the last commit, and the tarballs have the working tree. `--tarballs` skips the git URL, which
// installs all development packages and builds again.

import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { ensureInstall, root, runNpm } from '../ensure-install.mjs'
import { installApart } from '../install-apart.mjs'
import { checkSize, packInto } from './pack.mjs'

ensureInstall()
const { transform } = await import('esbuild')
const folder = mkdtempSync(join(tmpdir(), 'meldkit-install-'))
try {
  await check()
} catch (error) {
  console.error(`check:install: ${error.message}`)
  process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}

async function check() {
  const pnpm = programOf('pnpm', '12.30.1', 'bin/pnpm.mjs')
  const tsx = programOf('tsx', '4.23.16', 'dist/cli.mjs')

  const packed = packInto(join(folder, 'packed'))
  console.log(`The package has ${checkSize(packed)}.`)
  const files = await examplesIn(packed.installed)
  const clone = join(folder, 'clone')

  const npm = (project, ...args) => npmIn(project, ['install', '--silent', '--prefer-offline', ...args])
  const ways = {
    'npm, tarball': project => npm(project, packed.tarball),
    'pnpm, tarball': project => run('pnpm add', process.execPath, [pnpm, 'add', packed.tarball], project),
    // npm 12 needs this permission. Older versions grant it by default.
    'npm, git URL': project => npm(project, '--allow-git=root', `git+${pathToFileURL(clone)}`),
  }
  if (process.argv.includes('--tarballs')) delete ways['npm, git URL']
  else run('git clone', 'git', ['clone', '--quiet', root, clone])
  const projects = []
  for (const [way, install] of Object.entries(ways)) {
    const started = performance.now()
    const project = join(folder, way.replaceAll(/\W+/g, '-'))
    mkdirSync(project)
    npmIn(project, ['init', '--yes'], 'ignore')
    install(project)
    use(way, project, files, tsx)
    console.log(`${way}: installed and used, ${((performance.now() - started) / 1000).toFixed(1)} s`)
    projects.push(project)
  }
  checkTypes(projects, files)

  const { checkWorkspace } = await import('./workspace.mjs')
  const workspace = join(folder, 'workspace')
  checkWorkspace(workspace, packed.tarball, pnpm, (...args) => run(args.join(' '), process.execPath, args, workspace))
  console.log('pnpm workspace: two copies work together, and another version is refused by name.')
}

/** Returns the programs that a reader of the installed README would save, by file name. */
async function examplesIn(installed) {
  const read = page => readFileSync(join(installed, page), 'utf8')
  const programsOf = page => Array.from(read(page).matchAll(/^```ts\n(.*?)^```$/gms), match => match[1])
  const files = {}
  const programs = programsOf('README.md')
  if (programs.length === 0) throw new Error('README.md has no ts block.')
  for (const [i, program] of programs.entries()) {
    for (const ending of ['mjs', 'ts', 'mts']) files[`demo-${i}.${ending}`] = program
    files[`demo-${i}.cjs`] = (await transform(program, { loader: 'ts', format: 'cjs' })).code
  }
  const section = /^## Primitives\n(.*?)^## /ms.exec(read('README.md'))?.[1] ?? ''
  const guides = Array.from(section.matchAll(/^\| \[.*?\]\((.*?)\)/gm), match => match[1])
  if (guides.length !== 6) throw new Error(`README.md must link six primitives, and links ${guides.length}.`)
  for (const guide of guides) files[`${guide.replaceAll(/\W/g, '-')}.mts`] = programsOf(guide).find(needsOnlyMeldkit)
  return { ...files, 'exported-rules.mts': exportedRules() }
}

/** The programs that need a database run in test/system/servers. */
function needsOnlyMeldkit(program) {
  return /^import /m.test(program) && !/ from '(?!meldkit)/.test(program)
}

/** The declarations of a library that exports its rules must need no private name of Meldkit. */
function exportedRules() {
  return `
import { eventual, pnCounter, presence, weak } from 'meldkit'
import type { RoomRules } from 'meldkit/store'

export const schema = { likes: eventual(pnCounter()), here: weak(presence<string>()) }
export const rules = {
  likes: ({ after, value }) => after > value.likes,
  here: { read: ({ user, other }) => user === other },
} satisfies RoomRules<typeof schema, string>
console.log(rules.here.read({ user: 'ann', own: undefined, other: 'ann', writer: 'ann' }))
`
}

/** Runs each program in the project. */
function use(way, project, files, tsx) {
  for (const [file, text] of Object.entries(files)) writeFileSync(join(project, file), text)
  for (const file of Object.keys(files)) {
    const printed = run(`${way}: ${file}`, process.execPath, file.endsWith('ts') ? [tsx, file] : [file], project)
    if (printed.trim() === '') throw new Error(`${way}: ${file} printed nothing.`)
  }
}

/** Checks the types of the programs in all projects at once, as ES modules and as CommonJS. */
function checkTypes(projects, programs) {
  const compilerOptions = {
    strict: true,
    module: 'nodenext',
    target: 'es2022',
    noEmit: true,
    declaration: true,
    types: ['node'],
    typeRoots: [join(root, 'node_modules', '@types')],
  }
  const typed = Object.keys(programs).filter(file => file.endsWith('ts'))
  const files = projects.flatMap(project => typed.map(file => join(project, file)))
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }))
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  run('The types of the program', process.execPath, [compiler, '-p', folder])
}

function npmIn(project, args, stdio) {
  if (runNpm(args, { cwd: project, stdio }) !== 0) throw new Error(`npm ${args.join(' ')} failed, see above.`)
}

/** A program that only this check needs. */
function programOf(name, version, file) {
  const modules = installApart(name, [`${name}@${version}`])
  if (modules === undefined) throw new Error(`${name} could not be installed. Is the package registry reachable?`)
  return join(modules, name, file)
}

/** Returns what the command prints; throws an error if it fails, or has not ended after five minutes. */
function run(what, command, args, cwd = folder) {
  const { status, error, stdout, stderr } = spawnSync(command, args, { cwd, encoding: 'utf8', timeout: 300_000 })
  if (status === 0) return stdout
  throw new Error(`${what} failed${error ? ` (${error.message})` : ''}.\n${stdout}${stderr}`)
}
