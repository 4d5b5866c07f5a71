// Compares the replicas with the oracle, value by value.

import type { Value } from 'meldkit'
import type { Expected, Values } from './oracle'
import { putLines } from './oracle-log'
import { regions } from './regions'
import type { Board } from './schema'

/** A wrong value. Undefined stands for a missing one. */
export interface Difference {
  readonly path: string
  readonly expected: unknown
  readonly shown: unknown
}

/** Flattens a view into values by path, without the defaults of empty entries. */
export function valuesOf(shown: Value<Board>): Values {
  const values = new Map<string, number | string | boolean>()
  for (const name of ['airports', 'routes', 'incidents', 'delays'] as const) {
    for (const [key, entry] of shown[name] as ReadonlyMap<string, object>) {
      values.set(`${name}/${key}`, true)
      for (const [field, value] of Object.entries(entry) as [string, unknown][]) {
        if (value instanceof Object)
          for (const element of value as ReadonlySet<string>) values.set(`${name}/${key}/${field}/${element}`, true)
        else if (value) values.set(`${name}/${key}/${field}`, value as number | string | true)
      }
    }
  }
  putLines(values, shown.log.split('\n').slice(0, -1))
  return values
}

export function differences(expected: Values, shown: Values): readonly Difference[] {
  const paths = new Set([...expected.keys(), ...shown.keys()])
  return [...paths]
    .filter(path => expected.get(path) !== shown.get(path))
    .map(path => ({ path, expected: expected.get(path), shown: shown.get(path) }))
}

/** The same for three replicas; paths start with the replica's name. */
export function allDifferences(expected: Expected, shown: Expected): readonly Difference[] {
  return regions.flatMap(region =>
    differences(expected[region], shown[region]).map(found => ({ ...found, path: `${region}: ${found.path}` })),
  )
}
