// Measures the memory that objects of the library hold, by walking a heap snapshot. Unlike the used heap of a process,
// that separates a server from its clients, omits compiled code, and is the same in each run.
//
// It reads the comments that esbuild puts before each file, so it works only in a bundle.

import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { getHeapSnapshot } from 'node:v8'

interface Snapshot {
  readonly snapshot: {
    readonly meta: {
      readonly node_fields: string[]
      readonly node_types: [string[]]
      readonly edge_types: [string[]]
      readonly location_fields: string[]
    }
  }
  readonly nodes: number[]
  readonly edges: number[]
  readonly locations: number[]
  readonly strings: string[]
}

export interface Held {
  readonly bytes: number
  /** The bytes below each path of properties and variables. */
  readonly paths: ReadonlyMap<string, number>
}

/** The functions of these files are the network, the clock and the disks. They lead from one store to the next. */
const surroundings = /^(test\/|src\/rooms\/testing\/|src\/adapters\/(storage\/memory|transport\/in-process))/

/** Returns the first line of each file of the bundle, and whether it belongs to the library. */
function filesOf(bundle: string): { readonly line: number; readonly isLibrary: boolean }[] {
  return bundle.split('\n').flatMap((text, line) => {
    const file = /^\/\/ ((?:src|test)\/\S+)$/.exec(text)?.[1]
    return file === undefined ? [] : { line, isLibrary: !surroundings.test(file) }
  })
}

const files = filesOf(readFileSync(fileURLToPath(import.meta.url), 'utf8'))

/** Marks the roots in a snapshot. */
class HeapRoots {
  /** The context of this function has the top-level variables of all modules. */
  readonly modules = filesOf
}

const pathLengthMax = 14

/**
 * Returns what each root holds, and under `modules` what the top-level variables of the library hold. An object counts
 * for each root that reaches it, unless `modules` has it. An entry of a `WeakMap` needs both the map and its key.
 */
export async function heldBy<Name extends string>(
  given: Readonly<Record<Name, object>>,
): Promise<Record<Name | 'modules', Held>> {
  const roots = Object.assign(new HeapRoots(), given)
  const chunks: Buffer[] = []
  for await (const chunk of getHeapSnapshot()) chunks.push(chunk)
  const { snapshot, nodes, edges, locations, strings }: Snapshot = JSON.parse(Buffer.concat(chunks).toString())
  const {
    node_fields: fields,
    node_types: [nodeTypes],
    edge_types: [edgeTypes],
    location_fields,
  } = snapshot.meta
  const [width, sizeAt, edgesAt] = [fields.length, fields.indexOf('self_size'), fields.indexOf('edge_count')]
  const typeOf = (node: number): string => nodeTypes[nodes[node]!]!
  const nameOf = (node: number): string => strings[nodes[node + 1]!]!

  const firstEdges = new Map<number, number>()
  let marker = 0
  for (let node = 0, edge = 0; node < nodes.length; edge += 3 * nodes[node + edgesAt]!, node += width) {
    firstEdges.set(node, edge)
    if (typeOf(node) === 'object' && nameOf(node) === HeapRoots.name && nodes[node + edgesAt]! > 4) marker = node
  }

  function edgesOf(node: number): { type: string; name: string; to: number }[] {
    return Array.from({ length: nodes[node + edgesAt]! }, (_, i) => {
      const at = firstEdges.get(node)! + 3 * i
      const type = edgeTypes[edges[at]!]!
      return { type, name: type === 'element' || type === 'hidden' ? '' : strings[edges[at + 1]!]!, to: edges[at + 2]! }
    })
  }
  const follow = (node: number, name: string): number => edgesOf(node).find(edge => edge.name === name)!.to

  const isLibrary: boolean[] = []
  for (const [i, file] of files.entries())
    for (let line = file.line; line < (files[i + 1]?.line ?? 0); line++) isLibrary[line] = file.isLibrary
  const [scriptAt, lineAt] = [location_fields.indexOf('script_id'), location_fields.indexOf('line')]
  const places = new Map<number, number>()
  for (let at = 0; at < locations.length; at += location_fields.length) places.set(locations[at]!, at)
  const script = locations[places.get(follow(marker, 'modules'))! + scriptAt]
  function isOfLibrary(closure: number): boolean {
    const at = places.get(closure)
    // A built-in or bound function has no position.
    return at === undefined || (locations[at + scriptAt] === script && isLibrary[locations[at + lineAt]!] === true)
  }

  function isFollowed({ type, name, to }: ReturnType<typeof edgesOf>[number]): boolean {
    if (type === 'weak' || name === '__proto__' || (name === 'map' && type === 'internal')) return false
    const kind = typeOf(to)
    if (kind === 'closure') return isOfLibrary(to)
    if (kind === 'code' || kind === 'object shape' || kind === 'synthetic') return false
    return !/^(system \/ (NativeContext|SourceTextModule)|global|process)/.test(nameOf(to)) || kind === 'string'
  }

  /** `seen` has the nodes that were reached, and the entries of weak maps that were reached from one side. */
  function walk(root: number, seen: Set<number | string>): Held {
    const paths = new Map<string, number>()
    const queue = [{ node: root, bytes: 0, path: [''] }]
    seen.add(root)
    for (const { node, bytes, path } of queue) {
      for (const prefix of path) paths.set(prefix, (paths.get(prefix) ?? 0) + bytes)
      for (const edge of edgesOf(node)) {
        if (seen.has(edge.to) || !isFollowed(edge)) continue
        const entry = /part of key .* pair in WeakMap.*/s.exec(edge.name)?.[0]
        if (entry !== undefined && !seen.has(entry)) {
          seen.add(entry)
          continue
        }
        seen.add(edge.to)
        const isNamed = (edge.type === 'property' || edge.type === 'context') && path.length < pathLengthMax
        // The capacity of a weak map depends on when garbage was collected, so only its entries count.
        const size = nameOf(node) === 'WeakMap' && edge.name === 'table' ? 0 : nodes[edge.to + sizeAt]!
        queue.push({
          node: edge.to,
          bytes: size + (entry === undefined ? 0 : 16),
          path: isNamed ? [...path, `${path.at(-1)}.${edge.name}`] : path,
        })
      }
    }
    return { bytes: paths.get('')!, paths }
  }

  const shared = new Set<number | string>()
  const modules = walk(follow(follow(marker, 'modules'), 'context'), shared)
  const names = Object.keys(roots).filter(name => name !== 'modules')
  const held = names.map(name => [name, walk(follow(marker, name), new Set(shared))])
  return { ...Object.fromEntries(held), modules }
}
