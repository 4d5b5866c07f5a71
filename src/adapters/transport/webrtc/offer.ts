/**
 * The offer of a client to a room server. It has four values of the client's SDP, and no address. The server writes
 * the SDP itself, and answers only the address from which a connectivity check with its password arrives.
 */

import { decodeUtf8, encodeUtf8 } from '../../../codec/utf8'

/** The id of the channel for datagrams. */
export const serverChannelId = 0

/** The allowed values of each attribute (RFC 5888, 8839 and 8122). */
const attributes: readonly (readonly [name: string, form: RegExp])[] = [
  ['mid', /^[\w-]{1,32}$/],
  ['ice-ufrag', /^[A-Za-z\d+/]{4,256}$/],
  ['ice-pwd', /^[A-Za-z\d+/]{22,256}$/],
  ['fingerprint', /^sha-256 [\da-f]{2}(:[\da-f]{2}){31}$/i],
]
const offerBytesMax = 1024

export function encodeOffer(sdp: string): Uint8Array {
  return encodeUtf8(attributes.map(([name]) => new RegExp(`^a=${name}:(.*)$`, 'm').exec(sdp)?.[1]).join('\n'))
}

/** Returns the SDP of an offer, or undefined if it is invalid. */
export function decodeOffer(bytes: Uint8Array): string | undefined {
  if (bytes.length > offerBytesMax || bytes.some(byte => byte > 127)) return undefined
  const values = decodeUtf8(bytes).split('\n')
  if (values.length !== attributes.length || attributes.some(([, form], at) => !form.test(values[at] as string)))
    return undefined
  return [
    'v=0',
    'o=- 0 0 IN IP4 0.0.0.0',
    's=-',
    't=0 0',
    `a=group:BUNDLE ${values[0]}`,
    'm=application 9 UDP/DTLS/SCTP webrtc-datachannel',
    'c=IN IP4 0.0.0.0',
    ...attributes.map(([name], at) => `a=${name}:${values[at]}`),
    'a=setup:actpass',
    'a=sctp-port:5000',
    '',
  ].join('\r\n')
}
