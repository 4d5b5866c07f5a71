/** Implements `Shell` for Node.js: the terminal, files and module loading. */

import { spawnSync } from 'node:child_process'
import { existsSync, statSync } from 'node:fs'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { basename, dirname, extname, join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { buffer } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import { messageOf } from '../../core/base/error'
import { fileText } from './file-text'
import { type Shell, UsageError, usageError } from './shell'

// Loads a user's ESM, CommonJS or TypeScript module. Node 22.18 and newer strip types. For older versions and
// unsupported syntax, we fall back to the user's own esbuild or tsx.

type Exports = Readonly<Record<string, unknown>>

/** The errors, besides syntax errors, after which esbuild or tsx may still succeed. */
const fallbackCodes = [
  'ERR_UNKNOWN_FILE_EXTENSION',
  'ERR_UNSUPPORTED_NODE_MODULES_TYPE_STRIPPING',
  // The module has bundler-style imports, such as `./protocol` or `./protocol.js` for protocol.ts.
  'ERR_MODULE_NOT_FOUND',
  'ERR_UNSUPPORTED_DIR_IMPORT',
]

export async function loadModule(path: string): Promise<Exports> {
  const file = resolve(path)
  if (!existsSync(file)) usageError(`${path}: there is no such file. Pass the path of a module.`)
  if (!statSync(file).isFile()) usageError(`${path} is a folder. Pass the path of a module.`)
  try {
    return await load(file)
  } catch (error) {
    if (error instanceof UsageError) throw error
    usageError(`${path} cannot be loaded: ${loadProblem(error, file)}`, error)
  }
}

async function load(file: string): Promise<Exports> {
  if (!/^\.[cm]?tsx?$/.test(extname(file))) return importFile(file)
  try {
    return await importFile(file)
  } catch (error) {
    const code = (error as { readonly code?: unknown } | null)?.code
    if (!(error instanceof SyntaxError) && !fallbackCodes.includes(String(code))) throw error
    const loaded = (await throughEsbuild(file)) ?? (await throughTsx(file))
    if (loaded !== undefined) return loaded
    const why = unloadable[String(code)]
    if (why === undefined) throw error
    usageError(
      `${file} ${why} Run \`npm install --save-dev esbuild\` (or tsx), or pass the module as JavaScript.`,
      error,
    )
  }
}

const nodeVersion = process.versions.node

/** The errors that only another loader can fix. */
const unloadable: Readonly<Record<string, string>> = {
  ERR_UNKNOWN_FILE_EXTENSION: `is TypeScript, which Node ${nodeVersion} does not load. Use Node 22.18 or newer.`,
  ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX: 'uses TypeScript syntax that Node cannot strip, such as an enum.',
}

/** The exports of a CommonJS module arrive as `default`, and also by name if Node detects them. */
async function importFile(file: string): Promise<Exports> {
  return import(pathToFileURL(file).href)
}

/** Imports a package from the user's project, if it is installed. `form` can select another of its files. */
async function userPackage<Package>(
  name: string,
  file: string,
  form = (path: string) => path,
): Promise<Package | undefined> {
  let path: string
  try {
    path = form(createRequire(file).resolve(name))
  } catch {
    return undefined
  }
  return import(pathToFileURL(path).href)
}

interface Esbuild {
  readonly build: (options: Readonly<Record<string, unknown>>) => Promise<{
    readonly outputFiles: readonly { readonly contents: Uint8Array }[]
  }>
}

/** The temporary bundle is written next to the module, so that its package imports resolve. */
async function throughEsbuild(file: string): Promise<Exports | undefined> {
  const esbuild = await userPackage<Esbuild & { readonly default?: Esbuild }>('esbuild', file)
  const build = esbuild?.build ?? esbuild?.default?.build
  if (build === undefined) return undefined
  const { outputFiles } = await build({
    entryPoints: [file],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    sourcemap: 'inline',
    write: false,
    logLevel: 'silent',
  })
  const bundle = join(dirname(file), `.${basename(file)}.${process.pid}.mjs`)
  await writeFile(bundle, outputFiles[0]!.contents)
  try {
    return await importFile(bundle)
  } finally {
    await rm(bundle, { force: true })
  }
}

interface Tsx {
  readonly tsImport: (specifier: string, parent: string) => Promise<Exports>
}

async function throughTsx(file: string): Promise<Exports | undefined> {
  const tsx = await userPackage<Tsx>('tsx/esm/api', file, path => path.replace(/\.cjs$/, '.mjs'))
  const url = pathToFileURL(file).href
  return tsx?.tsImport(url, url)
}

interface BuildMessage {
  readonly text?: string
  readonly location?: { readonly file: string; readonly line: number } | null
}

/** Describes the error in one line, with its location if possible. */
function loadProblem(error: unknown, file: string): string {
  const { errors, name } = (error ?? {}) as { readonly errors?: readonly BuildMessage[]; readonly name?: string }
  const [first] = errors ?? []
  if (first?.text !== undefined)
    return `${first.text}${first.location ? ` (${first.location.file}:${first.location.line})` : ''}`
  const [line] = messageOf(error).split('\n')
  if (name === 'SyntaxError') return `${name}: ${line}${syntaxErrorLocation(file)}`
  return `${name === undefined || name === 'Error' ? '' : `${name}: `}${line}`
}

/** Node only prints the line of a syntax error when it exits because of it, so this runs `node --check`. */
function syntaxErrorLocation(file: string): string {
  const { stderr } = spawnSync(process.execPath, ['--check', file], { encoding: 'utf8' })
  const line = /^.*:(\d+)\r?\n/.exec(stderr)?.[1]
  return line === undefined ? '' : ` (${file}:${line})`
}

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
