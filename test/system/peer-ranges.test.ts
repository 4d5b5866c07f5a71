// Optional peer dependencies: package.json, the table in docs/imports.md, the checks in src/ and scripts/peers.mjs must
// agree. `node scripts/check/peers.mjs` runs the versions of scripts/peers.mjs.

import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { fastChecks, lexicals, oldest, refused } from '../../scripts/peers.mjs'
import { checkPeerVersion } from '../../src/core/base/peer-version'
import { slow } from '../support/depth'
import { root } from '../support/source'

const read = (file: string) => readFileSync(`${root}${file}`, 'utf8')
const short = (version = '') => version.replace(/(\.0)+$/, '')
const versions: Record<string, string> = Object.assign({}, ...Object.values(oldest))

test.each([
  ['package.json', JSON.parse(read('package.json'))],
  ['package-lock.json', JSON.parse(read('package-lock.json')).packages['']],
])('in %s, every peer is optional, accepts every version, and has an oldest one', (_, manifest) => {
  const each = (value: unknown) => Object.fromEntries(Object.keys(versions).map(name => [name, value]))
  expect(manifest.peerDependencies).toEqual(each('*'))
  expect(manifest.peerDependenciesMeta).toEqual(each({ optional: true }))
})

test('docs/imports.md lists the tested versions, and the entry points that check them', () => {
  const rows = Object.entries(oldest).map(([entry, peers]) => {
    const list = Object.entries(peers).map(([name, version]) => `\`${name}\` ${short(version)}`)
    return `| \`${entry}\` | ${list.join(', ')} | ${entry in refused ? 'yes' : 'no'} |`
  })
  expect(read('docs/imports.md').match(/^\|.*\| (yes|no) \|$/gm)).toEqual(rows)
})

test('each check in src/ names the oldest version, and is tested with an older one', slow, () => {
  const checks = readdirSync(`${root}src`, { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.ts'))
    .flatMap(file => [...read(`src/${file}`).matchAll(/checkPeer(?:Version)?\(\s*'(.+?)',\s*'(.+?)'/g)])
    .map(([, name, version]) => `${name} ${version}`)
  // `bindQuill` rejects Quill 1 as a wrong argument.
  const names = Object.values(refused).flatMap(peers => Object.keys(peers).filter(name => name !== 'quill'))
  expect(new Set(checks)).toEqual(new Set(names.map(name => `${name} ${short(versions[name])}`)))
})

test.each([
  ['ws', '8.3.0', 'older ones lack pause and resume, which backpressure calls'],
  ['pg', '8.0.3', 'older ones never connect on Node 14 or newer'],
  ['ioredis', '5.2.5', 'older ones lack the export Redis'],
  ['vue', '3.5.0', 'older ones leak a subscription for each render on a server'],
  ['@codemirror/state', '6.5.2', 'older ones keep the replaced history when the extension is removed'],
])('the oldest %s is %s: %s', (name, version) => {
  expect(versions[name]).toBe(version)
})

test('versions are compared as numbers', () => {
  for (const version of ['3.5.0', '3.5.0-rc.1', '3.10.0+dev.esm', '10.0.0']) checkPeerVersion('vue', '3.5', version)
  for (const version of ['3.4.38', '2.7.16', undefined])
    expect(() => checkPeerVersion('vue', '3.5', version)).toThrow('needs vue 3.5 or newer')
})

const newestLexical = lexicals.at(-1) as string
const minorOf = (version: string) => Number(version.split('.')[1])

test('the project has the newest supported Lexical, and the docs name the range', () => {
  expect(JSON.parse(read('package.json')).devDependencies.lexical).toBe(newestLexical)
  expect(lexicals.map(minorOf)).toEqual(lexicals.map((_, i) => minorOf(versions.lexical as string) + i))
  for (const page of ['docs/imports.md', 'docs/editors/lexical.md'])
    expect(read(page).match(/Lexical [\d.]+ to [\d.]*\d/g)).toEqual([
      `Lexical ${lexicals[0]} to ${short(newestLexical)}`,
    ])
})

test('the docs and the error for a later fast-check name the major versions that are tested', () => {
  const majors = fastChecks.map(version => Number.parseInt(version, 10))
  for (const file of ['docs/imports.md', 'docs/laws.md', 'src/lab/laws/fast-check-version.ts'])
    expect(read(file)).toContain(`fast-check ${majors.slice(0, -1).join(', ')} and ${majors.at(-1)}`)
  expect(read('src/lab/laws/fast-check-version.ts')).toContain(`newestTested = ${majors.at(-1)}`)
})
