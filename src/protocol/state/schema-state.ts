/** The schema versions of a node, its storage and its peers, and the description that identifies a version. */

import { type Champ, champGet } from '../../core/collections/champ'
import type { Schemas } from '../../types/contract'
import { isLayout, type Layout, recordOutline } from '../../types/shape'
import type { Translator } from '../../types/versions/version-reader'
import { isHidden } from '../base/field-set'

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

/** A version of the schema, and how to read its bytes. */
export interface KnownVersion {
  readonly text: string
  readonly description: Description
  readonly schemas: Schemas
}

/** A connected peer. */
export interface PeerVersion {
  /** The fields that it may not read. Even their names are not sent to it. */
  readonly hidden: readonly string[]
  /** Undefined until it is announced. Release 4cafbd4 announces nothing. */
  readonly version: KnownVersion | undefined
}

export interface SchemaState {
  readonly own: KnownVersion
  /** The versions that have opened the storage, oldest first. */
  readonly stored: readonly string[]
  /** Reads what those versions wrote. */
  readonly ofDisk: Schemas
  /** Reads the data of peers that have announced no version. */
  readonly ofSilent: Schemas
  readonly peers: Champ<string, PeerVersion>
  /** Returns the code that reads other schema versions. Throws while it is not loaded. */
  readonly translator: () => Translator
}

interface WithSchema {
  readonly schema: SchemaState | undefined
}

/** Returns the version that a peer has announced. */
export function versionOfPeer({ schema }: WithSchema, peer: string): KnownVersion | undefined {
  return schema && champGet(schema.peers, peer)?.version
}

/** Returns the `schemas` option for decoding the bytes of a peer, or else those of this node's storage. */
export function schemasOf(node: WithSchema, peer?: string): Schemas | undefined {
  return peer === undefined ? node.schema?.ofDisk : (versionOfPeer(node, peer)?.schemas ?? node.schema?.ofSilent)
}
