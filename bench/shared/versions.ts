/** The installed versions of the libraries that take part. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

export const versionsOf = (packages: readonly string[]): ReadonlyMap<string, string> =>
  new Map(
    packages.map(name => {
      const manifest = readFileSync(join('bench', 'node_modules', name, 'package.json'), 'utf8')
      return [name, (JSON.parse(manifest) as { version: string }).version]
    }),
  )
