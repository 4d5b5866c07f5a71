// Part of `npm run check:package`: Node loads few files of the installed package, and one copy of its code.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'

/** Steps of one program, each with the most files that it may add. */
const steps = [
  { what: 'Importing meldkit and its store', most: 4, code: "await import('meldkit'); await import('meldkit/store')" },
  { what: 'The first open', most: 2, code: 'await openWith({})' },
  {
    what: 'A store with peers',
    most: 8,
    code: "await openWith({ peers: [{ label: 'none', start: async () => async () => {} }], authorize: () => true })",
  },
  {
    what: "Importing a server's entry points",
    most: 12,
    code: "for (const id of ['rooms', 'transport/websocket-server', 'storage/sqlite']) await import('meldkit/' + id)",
  },
]

const program = ids => `
import { Session } from 'node:inspector'
import { createRequire } from 'node:module'
const [session, files, added] = [new Session(), new Set(), []]
session.connect()
session.on('Debugger.scriptParsed', ({ params }) => params.url.includes('/meldkit/dist/') && files.add(params.url))
session.post('Debugger.enable')
async function openWith(options) {
  const [{ eventual, text }, { open }] = [await import('meldkit'), await import('meldkit/store')]
  await (await open({ note: eventual(text()) }, options)).close()
}
${steps.map(({ code }) => `${code}\nadded.push([...files].slice(added.flat().length))`).join('\n')}
for (const id of ${JSON.stringify(ids)}) {
  const [imported, required] = [await import(id), createRequire(import.meta.url)(id)]
  for (const name in imported) if (imported[name] !== required[name]) throw new Error(id + ' has two copies of ' + name)
}
console.log(JSON.stringify({ added, all: [...files] }))`

/** Throws if a step loads too many files, or if an entry point loads code that is meant for bundlers. */
export function checkNodeFiles(folder, ids) {
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program(ids)], { cwd: folder })
  const { added, all } = JSON.parse(printed)
  steps.forEach(({ what, most }, i) => {
    assert(added[i].length > 0 && added[i].length <= most, `${what} may load ${most} files:\n${added[i].join('\n')}`)
  })
  const foreign = all.filter(url => !/\/dist\/(node\/|.*\.node\.c?js$|shared\/common-js\.cjs)/.test(url))
  assert.deepEqual(foreign, [], 'Node must load only its own files.')
  assert(
    all.some(url => /\/meldkit\/dist\/index[^/]*$/.test(url)),
    "Programs find the package's folder two levels above its main file.",
  )
  return added.map(({ length }) => length)
}
