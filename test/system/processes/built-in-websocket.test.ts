// The WebSocket that Node has from version 22 on. That of 22.20 fires no `close` after a failed attempt.
// @module-tag search

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { installApart } from '../../../scripts/install-apart.mjs'
import { program } from './support/bundle'

const name = `node-${process.platform}-${process.arch}`

test.for(['22.20.0', '24'])('Node %s reconnects after a failed attempt, and syncs', async (version, { skip }) => {
  const modules = installApart('node', [`${name}@${version}`])
  if (modules === undefined) return skip(`${name}@${version} could not be installed`)
  const node = join(modules, name, 'bin', 'node')
  const { stdout } = await promisify(execFile)(node, [await program('built-in-websocket')], { timeout: 30_000 })
  expect(JSON.parse(stdout)).toEqual({ count: 2, attempts: 2 })
})
