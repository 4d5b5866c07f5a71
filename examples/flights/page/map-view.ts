// The map of one replica: airports sized by their flight counts, and the aircraft positions that it has received.

import { endsOf } from '../aircraft'
import { type Region, regions } from '../regions'
import type { Flights } from '../schema'
import type { PageData, Spot } from './data'
import { drawing, element, mark } from './elements'
import { liveMs } from './rows'

export interface MapView {
  readonly node: HTMLElement
  readonly show: (store: Flights | undefined, now: number) => void
}

const aircraftShape = 'M0-13L9 10L0 5L-9 10Z'
/** Positions fade out over this time. */
const fadeMs = 4000

/** Draws the map of a replica. */
export function mapView(region: Region, { size, states, areas, spots }: PageData): MapView {
  const clip = `land-${region}`
  const airports = new Map(
    Object.entries(spots).map(([code, { x, y }]) => [code, drawing('circle', { cx: x, cy: y, r: 1.5 })]),
  )
  const viewBox = `0 0 ${size.join(' ')}`
  // A separate layer, so that moving an aircraft does not repaint the land.
  const sky = drawing('svg', { viewBox, class: 'sky', 'aria-hidden': 'true' })
  const flying = new Map<string, SVGPathElement>()
  const land = drawing(
    'svg',
    { viewBox, role: 'img', 'aria-label': `The map as seen from ${region}` },
    drawing('clipPath', { id: clip }, drawing('path', { d: states })),
    drawing('path', { d: states, class: 'land' }),
    drawing('path', { d: areas[region], class: 'area', 'clip-path': `url(#${clip})` }),
    drawing('path', { d: states, class: 'borders' }),
    drawing('g', { class: 'airports' }, ...airports.values()),
  )

  function showAirports(store: Flights): void {
    for (const [code, { departures, arrivals }] of store.airports.value) {
      const radius = (1.5 + 1.2 * Math.sqrt(departures + arrivals)).toFixed(1)
      const circle = airports.get(code)
      if (circle?.getAttribute('r') !== radius) circle?.setAttribute('r', radius)
    }
  }
  function showAircraft(store: Flights, now: number): void {
    const gone = new Set(flying.keys())
    // A replica's own position of a flight is newer than a received one.
    const order = [...regions.filter(other => other !== region), region]
    for (const writer of order) {
      const published = store.positions.value.get(writer)
      const age = now - (published?.atMs ?? now)
      for (const { flight, done } of published?.aircraft ?? []) {
        const place = transformOf(flight, done, spots)
        if (place === undefined) continue
        gone.delete(flight)
        const path = flying.get(flight) ?? drawing('path', { d: aircraftShape })
        path.style.transform = place
        path.style.opacity = age < liveMs ? '1' : Math.max(0.3, 1 - (0.8 * age) / fadeMs).toFixed(2)
        mark(path, 'by', writer)
        if (path.parentNode !== null) continue
        flying.set(flight, path)
        sky.append(path)
      }
    }
    for (const flight of gone) {
      flying.get(flight)?.remove()
      flying.delete(flight)
    }
  }

  return {
    node: element('div', 'map', land, sky),
    show(store, now) {
      if (store === undefined) {
        sky.replaceChildren()
        flying.clear()
        return
      }
      showAirports(store)
      showAircraft(store, now)
    },
  }
}

/** Returns the SVG transform for the position and heading of a flight. */
function transformOf(flight: string, done: number, spots: Readonly<Record<string, Spot>>): string | undefined {
  const [from, to] = endsOf(flight).map(code => spots[code])
  if (from === undefined || to === undefined) return undefined
  const [dx, dy] = [to.x - from.x, to.y - from.y]
  const [x, y] = [from.x + (dx * done) / 1000, from.y + (dy * done) / 1000]
  const degrees = 90 + (Math.atan2(dy, dx) * 180) / Math.PI
  return `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px) rotate(${degrees.toFixed(0)}deg)`
}
