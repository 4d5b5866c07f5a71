// A room server for the users of a sign-in provider. docs/security.md explains it.

// #region server
import { createRemoteJWKSet, errors, jwtVerify } from 'jose'
import { causal, text } from 'meldkit'
import { rooms } from 'meldkit/rooms'

export const schema = { note: causal(text()) }

export function serve(issuer: string, jwksUrl: URL, port: number) {
  const keys = createRemoteJWKSet(jwksUrl) // create it once: it caches the keys
  const expected = { issuer, audience: 'notes', algorithms: ['RS256', 'ES256'], requiredClaims: ['sub', 'exp'] }
  return rooms(schema, {
    port,
    host: '127.0.0.1',
    async authorize({ name, credentials }) {
      try {
        const { sub = '', exp = 0 } = (await jwtVerify(credentials, keys, expected)).payload
        if (name.split(':')[0] !== encodeURIComponent(sub)) return { refuse: 'Not your replica name', retry: false }
        return { user: { id: sub }, until: exp * 1000, write: true }
      } catch (error) {
        // A reason lets the client retry: with a new token, or once the provider is back.
        return `Sign-in failed: ${error instanceof errors.JOSEError ? error.code : 'the provider is unreachable'}`
      }
    },
  })
}
// #endregion
