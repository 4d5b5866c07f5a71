// The outlines of the states as an SVG path, from the file us-10m.json of vega-datasets, which is in TopoJSON: borders
// are arcs that neighbours share, an arc is a list of steps, and a negative number means an arc backwards.

import { readFileSync } from 'node:fs'
import { project } from './projection'
import { datasetFile } from './records'
import type { Region } from './regions'

interface Topology {
  readonly transform: { readonly scale: Pair; readonly translate: Pair }
  readonly arcs: readonly (readonly Pair[])[]
  readonly objects: { readonly states: { readonly geometries: readonly Shape[] } }
}
type Pair = readonly [number, number]
type Ring = readonly number[]
type Shape = { readonly id: number } & (
  | { readonly type: 'Polygon'; readonly arcs: readonly Ring[] }
  | { readonly type: 'MultiPolygon'; readonly arcs: readonly (readonly Ring[])[] }
)

/** Alaska, Hawaii, Puerto Rico and the Virgin Islands, by their numbers: they are off the map. */
const isOffMap = (id: number): boolean => [2, 15, 72, 78].includes(id)
/** Points nearer to each other than this are one; smaller islands are left out. */
const stepLeast = 1.5
const pointsLeast = 5

/** The 48 states that touch each other, and the capital's district. */
export function readOutline(): string {
  const topology = JSON.parse(readFileSync(datasetFile('us-10m.json'), 'utf8')) as Topology
  const lines = topology.arcs.map(arc => lineOf(arc, topology.transform))
  const lineAt = (index: number): readonly Pair[] =>
    index < 0 ? [...(lines[~index] ?? [])].reverse() : (lines[index] ?? [])
  return topology.objects.states.geometries
    .filter(({ id }) => !isOffMap(id))
    .flatMap(shape => (shape.type === 'Polygon' ? shape.arcs : shape.arcs.flat()))
    .map(ring => ring.flatMap(lineAt))
    .filter(points => points.length >= pointsLeast)
    .map(pathOf)
    .join('')
}

/** Where each region is: between two meridians. */
export function areasOf(): Readonly<Record<Region, string>> {
  const area = (west: number, east: number): string => {
    const latitudes = Array.from({ length: 15 }, (_, i) => 22 + 2 * i)
    return pathOf([
      ...latitudes.map(latitude => project({ latitude, longitude: west })),
      ...latitudes.reverse().map(latitude => project({ latitude, longitude: east })),
    ])
  }
  return { west: area(-130, -104), central: area(-104, -86), east: area(-86, -60) }
}

/** An arc on the map; its ends stay, so that neighbours meet. */
function lineOf(arc: readonly Pair[], { scale, translate }: Topology['transform']): readonly Pair[] {
  let [x, y] = [0, 0]
  const line: Pair[] = []
  arc.forEach(([dx, dy], i) => {
    x += dx
    y += dy
    const point = project({ longitude: x * scale[0] + translate[0], latitude: y * scale[1] + translate[1] })
    const last = line.at(-1)
    const isEnd = i === 0 || i === arc.length - 1
    if (isEnd || last === undefined || Math.hypot(point[0] - last[0], point[1] - last[1]) >= stepLeast) line.push(point)
  })
  return line
}

function pathOf(points: readonly Pair[]): string {
  return `M${points.map(point => point.join(' ')).join('L')}Z`
}
