// A full garbage collection must not make V8 discard the compiled code of an edit. See `withShapeKept`.

import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { program } from './support/bundle'

const file = await program('typing-after-gc')

/** Returns the functions whose compiled code was discarded during the collections. */
function discarded(...args: string[]): string[] {
  const flags = ['--expose-gc', '--trace-deopt-verbose', '--no-concurrent-recompilation']
  const printed = execFileSync(process.execPath, [...flags, file, ...args], { encoding: 'utf8', maxBuffer: 1e8 })
  expect(printed).toContain('collected')
  return printed.split('\n').filter(line => /^\[marking dependent code.*reason: (embedded )?weak objects/.test(line))
}

test('the code of a keystroke stays compiled after a full garbage collection', () => {
  expect(discarded()).toEqual([])
})

test('mutant: without blank instances it is discarded', () => {
  expect(discarded('mutant').length).toBeGreaterThan(0)
})
