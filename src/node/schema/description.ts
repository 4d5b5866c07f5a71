/**
 * A version of a schema as plain data: what a store announces to its peers and records in its storage.
 */

import type { Layout } from '../../types/layout'
import { isLayout, recordOutline } from '../../types/layout'
import { isHidden } from '../field-set'

/** A version of a schema. Its JSON is the stored and sent format. */
export interface Description {
  /** The number of migrations behind it. */
  readonly version: number
  /** Ascending by name. */
  readonly fields: readonly DescribedField[]
}

/** `home` is where the data is stored: `eventual`, `causal`, or a guarantee and a key, such as `strong/stock`. */
export type DescribedField = readonly [name: string, layout: Layout, home: string]

/** The longest description that a peer may announce, in UTF-16 code units. */
export const descriptionMax = 1024 * 1024

/** Returns undefined if the text is not a valid description. */
export function parseDescription(text: string): Description | undefined {
  try {
    const { version, fields } = JSON.parse(text) as Description
    const isValid =
      Number.isSafeInteger(version) && isLayout(['', fields]) && fields.every(field => typeof field[2] === 'string')
    return isValid ? { version, fields } : undefined
  } catch {
    return undefined
  }
}

/** Returns the layout of an open record with all fields of a schema. */
export function layoutOfAll({ fields }: Description): Layout {
  return [recordOutline, fields.map(([name, layout]) => [name, layout]), true]
}

/** Returns true if a layout has a field, at any depth, that the other one lacks. */
export function hasMoreFields([, fields = []]: Layout, [, others = []]: Layout): boolean {
  const byName = new Map(others)
  return fields.some(([name, layout]) => !byName.has(name) || hasMoreFields(layout, byName.get(name) as Layout))
}

/** Returns the description without some fields. */
export function withoutNames({ version, fields }: Description, names: readonly string[]): Description {
  return { version, fields: fields.filter(([name]) => !isHidden(names, name)) }
}
