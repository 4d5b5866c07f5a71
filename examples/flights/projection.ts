// Albers' equal-area conic projection (H. C. Albers, 1805), with the usual parallels for the US. Alaska and Hawaii are
// not inset, so they fall outside the map.

import type { Coordinates } from './airports'

/** The map's width and height. */
export const mapSize = [920, 590] as const

const radians = (degrees: number): number => (degrees * Math.PI) / 180
const [south, north] = [radians(29.5), radians(45.5)]
const cone = (Math.sin(south) + Math.sin(north)) / 2
const base = Math.cos(south) ** 2 + 2 * cone * Math.sin(south)
const middle = { latitude: 38.4, longitude: -96.2 }
const scale = 1220

const distanceFromTop = (latitude: number): number => Math.sqrt(base - 2 * cone * Math.sin(radians(latitude))) / cone

export function project({ latitude, longitude }: Coordinates): readonly [x: number, y: number] {
  const angle = cone * radians(longitude - middle.longitude)
  const distance = distanceFromTop(latitude)
  const [x, y] = [distance * Math.sin(angle), distanceFromTop(middle.latitude) - distance * Math.cos(angle)]
  return [round(mapSize[0] / 2 + scale * x), round(mapSize[1] / 2 - scale * y)]
}

function round(value: number): number {
  return Math.round(value * 10) / 10
}
