// Bundles the live page and serves it to this machine alone, until Ctrl-C.

import { existsSync, readFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { readAirports } from './airports'
import type { Flight } from './flight'
import { areasOf, readOutline } from './outline'
import type { PageData, Spot } from './page/data'
import { mapSize, project } from './projection'

/** A page that is served. */
export interface Served {
  readonly url: string
  readonly close: () => Promise<void>
}

/** Where the page is, unless another program has taken the port. */
const defaultPort = 8747
export const pageUrl = urlAt(defaultPort)

/** Serves the page with these flights until Ctrl-C; `onListening` is called with its address. */
export async function serveUntilInterrupted(
  flights: readonly Flight[],
  onListening: (url: string) => void,
): Promise<void> {
  const { url, close } = await serveWeb(flights)
  onListening(url)
  await new Promise<void>(resolve => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => resolve())
  })
  await close()
}

/** Serves the page with these flights at the default port, or at a free one if that is taken. */
export async function serveWeb(flights: readonly Flight[]): Promise<Served> {
  // Imported on demand, because the other commands do not need it.
  const { build } = await import('esbuild')
  const folder = join(projectFolder(), 'examples/flights/page')
  const { outputFiles } = await build({
    absWorkingDir: projectFolder(),
    entryPoints: [join(folder, 'page.ts')],
    bundle: true,
    format: 'esm',
    target: 'es2022',
    minify: true,
    tsconfig: join(projectFolder(), 'tsconfig.json'),
    write: false,
  })
  const files = new Map<string | undefined, readonly [type: string, content: string]>([
    ['/', ['text/html', readFileSync(join(folder, 'page.html'), 'utf8')]],
    ['/page.css', ['text/css', readFileSync(join(folder, 'page.css'), 'utf8')]],
    ['/page.js', ['text/javascript', outputFiles[0]?.text ?? '']],
    ['/data.json', ['application/json', JSON.stringify(pageData(flights))]],
  ])
  const server = createServer(({ url }, response) => {
    const [type, content] = files.get(url) ?? ['text/plain', 'There is no such page.']
    response.writeHead(files.has(url) ? 200 : 404, { 'content-type': `${type}; charset=utf-8` })
    response.end(content)
  })
  const port = await listen(server, defaultPort).catch(() => listen(server, 0))
  return {
    url: urlAt(port),
    close() {
      server.closeAllConnections()
      return new Promise(resolve => server.close(() => resolve()))
    },
  }
}

function listen(server: Server, wanted: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(wanted, '127.0.0.1', () => {
      server.off('error', reject)
      resolve((server.address() as { readonly port: number }).port)
    })
  })
}

function urlAt(port: number): string {
  return `http://127.0.0.1:${port}/`
}

export function pageData(flights: readonly Flight[]): PageData {
  const places = readAirports()
  const spots: Record<string, Spot> = {}
  for (const code of new Set(flights.flatMap(({ origin, destination }) => [origin, destination]))) {
    const place = places.get(code)
    if (place === undefined) continue
    const [x, y] = project(place)
    spots[code] = { x, y, longitude: place.longitude }
  }
  return { size: mapSize, states: readOutline(), areas: areasOf(), spots, flights }
}

/** This program runs from a bundle, which lies elsewhere than its source. */
function projectFolder(): string {
  let folder = dirname(fileURLToPath(import.meta.url))
  while (!existsSync(join(folder, 'tsconfig.json'))) folder = dirname(folder)
  return folder
}
