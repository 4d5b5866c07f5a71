// Runs the command on recorded histories, and compares its exit codes with their published verdicts.
// @module-tag slow

import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { command } from '../../../src/lab/cli/command'
import { nodeShell } from '../../../src/lab/cli/node-shell'
import { root } from '../../support/source'

const folder = process.env.MELDKIT_HISTORIES ?? join(root, '../shared/histories')
const hasHistories = existsSync(folder)
if (!hasHistories) console.log(`Skipped: there are no recorded histories at ${folder}; set MELDKIT_HISTORIES.`)
const linearizable = ['002.log', '005.log', '007.log', '018.log', '025.log', '-ok.txt']

// Porcupine published its verdicts for the strict reading of a failed cas, and Knossos for the default one.
test.skipIf(!hasHistories).each([
  [['etcd', 'kv', 'knossos/good', 'knossos/bad'], []],
  [['etcd'], ['--strict-cas']],
])('every file of %j gets its verdict with the options %j', async (kinds, options) => {
  const output = { out: '', pages: 0 }
  const shell = {
    ...nodeShell(),
    out: (text: string) => {
      output.out += text
    },
    write: async () => {
      output.pages++
    },
  }
  const files = kinds.flatMap(kind =>
    readdirSync(join(folder, kind)).map(name => ({
      path: join(folder, kind, name),
      isLinearizable: kind === 'knossos/good' || linearizable.some(end => name.endsWith(end)),
    })),
  )
  expect(await command(['check', '--json', ...options, ...files.map(({ path }) => path)], shell, () => '')).toBe(1)
  const verdicts = JSON.parse(output.out).files.map(
    (file: { readonly verdict: { readonly kind: string } }) => file.verdict.kind,
  )
  expect(verdicts).toEqual(files.map(({ isLinearizable }) => (isLinearizable ? 'ok' : 'violation')))
  expect(output.pages).toBe(files.filter(({ isLinearizable }) => !isLinearizable).length)
})
