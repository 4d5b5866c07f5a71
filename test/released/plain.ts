// The form in which the files of released versions record values.

interface Shown extends Iterable<unknown> {
  readonly get?: unknown
  readonly has?: unknown
  readonly map?: unknown
  readonly entries?: () => Iterable<readonly [unknown, unknown]>
}

/** JSON of what a handle shows, in a stable order: `{ map }` and `{ set }` for views of maps and sets. */
export function plain(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value ?? null
  const { get, has, map, entries } = value as Shown
  if (typeof get === 'function' && typeof entries === 'function') {
    const pairs = [...(value as Required<Shown>).entries()].map(([key, item]) => [key, plain(item)])
    return { map: pairs.sort(([a], [b]) => (String(a) < String(b) ? -1 : 1)) }
  }
  if (typeof has === 'function') return { set: [...(value as Shown)].map(plain).sort() }
  if (typeof map === 'function') return [...(value as Shown)].map(plain)
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, plain(item)]))
}
