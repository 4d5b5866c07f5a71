// A small file tree in which renaming a file or folder is atomic.

import { mapOutcome, register, strong } from 'meldkit'
import type { AskOptions, Store } from 'meldkit/store'
import { draws, resumed } from './crowd'

/** Contents by path. A folder exists while it contains a file. */
type Files = { readonly [path: string]: string }
export const schema = { files: strong(register<Files>({})) }
export type Disk = Store<typeof schema>

const isAt = (path: string, place: string) => path === place || path.startsWith(`${place}/`)

/** Moves everything at `from` to `to`, unless `to` exists or is inside `from`. */
function renamed(files: Files, from: string, to: string): Files {
  const paths = Object.keys(files)
  if (isAt(to, from) || paths.some(path => isAt(path, to) || isAt(to, path))) return files
  return Object.fromEntries(
    paths.map(path => [isAt(path, from) ? to + path.slice(from.length) : path, files[path] as string]),
  )
}

export const rename = async (disk: Disk, from: string, to: string, options?: AskOptions) =>
  mapOutcome(await disk.files.update(files => renamed(files, from, to), options), Object.keys)

/** All stores move the same files and folders. Returns the problems found. */
export async function crowd(disks: readonly Disk[], rounds: number, move = rename): Promise<readonly string[]> {
  const problems = new Set<string>()
  const names = ['plan', 'bill', 'song', 'map']
  const folders = ['inbox', 'work', 'home']
  const first = Object.fromEntries(names.map(name => [`inbox/${name}`, `the ${name}`]))
  await resumed(options => (disks[0] as Disk).files.update(() => first, options))
  await Promise.all(
    disks.map(async (disk, at) => {
      const below = draws(at)
      for (let round = 0; round < rounds; round++) {
        const [here, there, name] = [folders[below(3)], folders[below(3)], names[below(4)]]
        const [from, to] = below(4) === 0 ? [`${here}`, `${there}`] : [`${here}/${name}`, `${there}/${name}`]
        const paths = await resumed(options => move(disk, from, to, options))
        const found = paths.map(path => path.slice(path.lastIndexOf('/') + 1)).sort()
        if (found.join() !== [...names].sort().join()) problems.add(`unexpected files: ${found}`)
      }
    }),
  )
  const files = await resumed(options => (disks[0] as Disk).files.read(options))
  const wrong = Object.entries(files).filter(([path, text]) => text !== `the ${path.slice(path.lastIndexOf('/') + 1)}`)
  return [...problems, ...wrong.map(([path, text]) => `${path} holds ${text}`)]
}
