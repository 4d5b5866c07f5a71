/** The schema versions of a node, its storage and its peers. */
import type { Champ } from '../../core/collections/champ'
import { champGet } from '../../core/collections/champ'
import type { Schemas } from '../../types/contract'
import type { Translator } from '../../types/versions/version-reader'
import type { Description } from './description'

/** A version of the schema, and how to read its bytes. */
export interface KnownVersion {
  readonly text: string
  readonly description: Description
  readonly schemas: Schemas
}

/** A connected peer. */
export interface PeerVersion {
  /** The fields that are not shared with it, and not named to it. */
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
  /** Throws while its code is not loaded. */
  readonly translator: () => Translator
}

interface WithSchema {
  readonly schema: SchemaState | undefined
}

/** Returns the version that a peer has announced. */
export function versionOfPeer({ schema }: WithSchema, peer: string): KnownVersion | undefined {
  return schema && champGet(schema.peers, peer)?.version
}

/** Returns the `schemas` option for decoding the bytes of a peer, or those of the own storage. */
export function schemasOf(node: WithSchema, peer?: string): Schemas | undefined {
  return peer === undefined ? node.schema?.ofDisk : (versionOfPeer(node, peer)?.schemas ?? node.schema?.ofSilent)
}
