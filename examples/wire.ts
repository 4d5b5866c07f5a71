// The worked example of docs/internals/codec.md: one message, byte by byte.

import { addWinsSet, change, encode, replica } from 'meldkit'

const Tags = addWinsSet<string>()
const [alice] = change(Tags, replica(Tags, 'alice'), tags => {
  tags.add('tea')
  tags.add('toast')
})
const bytes = encode(Tags, alice)
const hex = (from: number, to: number): string => Buffer.from(bytes.subarray(from, to)).toString('hex')
bytes.length // => 44

// #region bytes
// Magic, version, fingerprint, checksum
hex(0, 10) // => '4d011e7004aca5c417fa'
// A snapshot (00) with one writer (01): the new id "alice"
hex(10, 19) // => '00010005616c696365'
// Two numbers for one run: dots 1 to 2
hex(19, 22) // => '020101'
// One mark: counter 2, a 6-byte hash, stamp 1
hex(22, 31) // => '0102e48be2c0f36001'
// Two entries. Key "tea", head 42 (new writer, counter + 1), first id
hex(31, 38) // => '02137465614201'
// Key with one shared unit and "oast", head 40 (counter + 1)
hex(38, 44) // => '246f61737440'
// #endregion
