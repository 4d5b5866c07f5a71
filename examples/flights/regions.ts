// Which replica an airport belongs to. By longitude: west of 104 degrees West, east of 86 degrees West, central
// between; Denver is west, Chicago central, Atlanta east. An airport that no table has goes by a hash of its code.

/** The three replicas, by name. */
export const regions = ['west', 'central', 'east'] as const
export type Region = (typeof regions)[number]

/** The region of every airport. */
export type RegionOf = (airport: string) => Region

/** The regions by the longitudes of airports. */
export function regionsBy(longitudeOf: (airport: string) => number | undefined): RegionOf {
  return airport => {
    const degrees = longitudeOf(airport)
    return degrees === undefined ? byHash(airport) : byLongitude(degrees)
  }
}

export function byLongitude(degrees: number): Region {
  if (degrees < -104) return 'west'
  return degrees < -86 ? 'central' : 'east'
}

function byHash(airport: string): Region {
  let hash = 0
  for (const letter of airport) hash = (hash * 31 + (letter.codePointAt(0) as number)) % 1000003
  return regions[hash % regions.length] as Region
}
