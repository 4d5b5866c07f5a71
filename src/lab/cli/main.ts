#!/usr/bin/env node
/** The entry point of `npx meldkit`. */
import { readFileSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { command, errorReport } from './command'
import { nodeShell } from './node-shell'
import { exitCode } from './shell'

// Exit quietly if the pipe closes, as with `| head`.
process.stdout.on('error', () => process.exit(process.exitCode ?? 0))

// An asynchronous error in a user's module must not exit with 1, which means that a problem was found.
process.on('uncaughtException', error => {
  process.stderr.write(errorReport(error, process.argv.includes('--debug')))
  process.exit(exitCode.usage)
})

command(process.argv.slice(2), nodeShell(), version).then(code => {
  // A user's module may keep timers or sockets open, so exit explicitly after flushing the output.
  process.exitCode = code
  process.stdout.write('', () => process.stderr.write('', () => process.exit(code)))
})

/** The version in the package.json above this file. */
function version(): string {
  let folder = dirname(realpathSync(process.argv[1]!))
  for (; ; folder = dirname(folder)) {
    try {
      const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
      if (name === 'meldkit') return version
    } catch {}
    if (folder === dirname(folder)) return 'unknown'
  }
}
