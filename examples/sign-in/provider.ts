// Stands in for a sign-in provider: it signs tokens, and serves its public keys on loopback.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { exportJWK, generateKeyPair, type JWK, type JWTPayload, SignJWT } from 'jose'

export async function startProvider() {
  const keys: JWK[] = []
  const http = createServer((_, response) => response.setHeader('connection', 'close').end(JSON.stringify({ keys })))
  const listen = (port: number) => once(http.listen(port, '127.0.0.1'), 'listening')
  await listen(0)
  const { port } = http.address() as AddressInfo
  const issuer = `http://127.0.0.1:${port}/`
  return {
    issuer,
    jwksUrl: new URL('jwks.json', issuer),
    keys,
    /** Publishes a new key, and returns a function that signs with it. */
    async addKey(alg: string) {
      const { publicKey, privateKey } = await generateKeyPair(alg)
      const keyId = crypto.randomUUID()
      keys.push({ ...(await exportJWK(publicKey)), alg, kid: keyId })
      return (claims: JWTPayload) =>
        new SignJWT({ iss: issuer, aud: 'notes', exp: Math.floor(Date.now() / 1000) + 3600, ...claims })
          .setProtectedHeader({ alg, kid: keyId })
          .sign(privateKey)
    },
    stop: () => new Promise(resolve => http.close(resolve)),
    restart: () => listen(port),
  }
}
