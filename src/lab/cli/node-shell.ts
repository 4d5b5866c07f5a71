/** Implements `Shell` for Node.js. */

import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { createInterface } from 'node:readline'
import { buffer } from 'node:stream/consumers'
import { fileText } from './file-text'
import { loadModule } from './load-module'
import type { Shell } from './shell'
import { messageOf, usageError } from './usage-error'

export function nodeShell(): Shell {
  return {
    out: text => void process.stdout.write(text),
    err: text => void process.stderr.write(text),
    columns: () => (process.stderr.isTTY ? process.stderr.columns || 80 : undefined),
    now: () => performance.now(),
    breathe: () => new Promise(resolve => setImmediate(resolve)),
    onInterrupt(listener) {
      process.on('SIGINT', listener)
      return () => void process.off('SIGINT', listener)
    },
    ask: process.stdin.isTTY ? askLine : undefined,
    async read(path) {
      try {
        return fileText(path === '-' ? await buffer(process.stdin) : await readFile(path))
      } catch (error) {
        usageError(`${path} cannot be read: ${reasonOf(error)}`, error)
      }
    },
    async write(path, content) {
      try {
        await mkdir(dirname(path), { recursive: true })
        await writeFile(path, content)
      } catch (error) {
        usageError(`${path} cannot be written: ${reasonOf(error)} Choose another folder with \`--out\`.`, error)
      }
    },
    load: loadModule,
  }
}

/** A line from the terminal; undefined after Ctrl-C or Ctrl-D. */
function askLine(prompt: string): Promise<string | undefined> {
  const lines = createInterface({ input: process.stdin, output: process.stderr })
  return new Promise(resolve => {
    lines.on('SIGINT', () => lines.close())
    lines.on('close', () => resolve(undefined))
    lines.question(prompt, line => {
      resolve(line)
      lines.close()
    })
  })
}

function reasonOf(error: unknown): string {
  const code = (error as { readonly code?: unknown } | null)?.code
  if (code === 'ENOENT') return 'there is no such file.'
  if (code === 'EISDIR') return 'it is a folder.'
  if (code === 'EACCES') return 'access is denied.'
  return messageOf(error)
}
