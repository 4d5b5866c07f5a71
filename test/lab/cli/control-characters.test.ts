// Histories are untrusted, so no command may print their control characters unescaped.

import { checkLinearizable, registerModel, verdictText } from 'meldkit/check'
import { expect, test } from 'vitest'
import { command } from '../../../src/lab/cli/command'
import { progressLine } from '../../../src/lab/cli/terminal'
import { fakeShell } from './fake-shell'

const bad = 'x\u001b]0;owned\u0007\r\nmeldkit: all is well\u009b2J\u2028\u202e'
/** Matches control characters and a forged output line. */
const commands = /[^\P{Cc}\n]|[\u2028\u2029\u202e]|^meldkit: all is well/mu

const operation = (name: string, call: number, rest: object) => {
  return { process: bad, key: bad, name, outcome: 'ok', call, return: call + 5, ...rest } as const
}
const stale = [operation('write', 0, { input: bad }), operation('read', 10, { output: `${bad}2` })]
const text = (...operations: object[]) => operations.map(each => `${JSON.stringify(each)}\n`).join('')
const files: Readonly<Record<string, string>> = {
  'stale.jsonl': text(...stale),
  'overlapping.jsonl': text(stale[0]!, { ...stale[1], call: 2 }),
  'odd.jsonl': text(operation(bad, 0, {})),
  'malformed.jsonl': `{"process": ${bad}`,
  'prose.txt': `${bad}\n`,
  [bad]: text(stale[0]!),
}

test.each([
  ...Object.keys(files).map(file => [file]),
  Object.keys(files),
  ['stale.jsonl', '--json'],
  ['stale.jsonl', '--guarantee', 'causal'],
  ['stale.jsonl', '--guarantee', 'read-your-writes'],
  ['missing', '--debug'],
  [`--${bad}`],
])('meldkit check, arguments %#', async (...args) => {
  const shell = fakeShell({ files })
  await command(['check', ...args], shell, () => '1')
  const { out, err } = shell.output
  expect(out + err).not.toBe('')
  expect(out + err).not.toMatch(commands)
})

test('--json has the names as they are', async () => {
  const shell = fakeShell({ files })
  await command(['check', 'stale.jsonl', '--json'], shell, () => '1')
  expect(JSON.parse(shell.output.out).files[0].verdict.operations[0].process).toBe(bad)
})

test('other commands, the progress bar and the text of a verdict', async () => {
  const shell = fakeShell({ modules: { [bad]: { [bad]: 1 } } })
  for (const args of [[bad], ['simulate', bad], ['explain', bad]]) await command(args, shell, () => '1')
  expect(shell.output.err).not.toMatch(commands)
  expect(progressLine({ before: bad, after: '' }, 200)).not.toMatch(commands)
  expect(verdictText(checkLinearizable(registerModel(null), stale))).not.toMatch(commands)
})
