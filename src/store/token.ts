/**
 * Tokens that prove the name of a store: JSON Web Tokens (RFC 7519) signed with HS256, which any backend can issue.
 *
 * Left out: other algorithms, and who a user is. The backend that signs people in issues the token; `authorize` checks it.
 */
import { type Duration, duration } from '../core/base/duration'
import { invariant } from '../core/base/error'
import { fromBase64Url, toBase64Url } from '../core/codec/base64url'
import type { Hello } from './connections/hello'
import type { Admission } from './connections/links'
import { checkNames } from './options'
import { isNameOf } from './own-name'

/** What a token says: the registered claims, with times in seconds, and your own. */
export interface TokenClaims {
  /** The name that the store must have. */
  readonly sub: string
  readonly exp: number
  readonly [claim: string]: unknown
}

/** What a token is issued for. */
export interface TokenOptions {
  /** The `replica` of the store that uses it, such as `ann:phone`. */
  readonly name: string
  /** How long a store can connect with it, such as `'1h'`. */
  readonly expiresIn: Duration
  /** Claims of your own, from which permissions can be made: `{ role: 'editor' }`. */
  readonly claims?: Readonly<Record<string, unknown>>
}

/** As long as the hash, which RFC 7518 demands. */
const secretBytesMin = 32
const tokenLengthMax = 4096
/** How far the clock of the backend may be ahead. */
const aheadS = 5

/**
 * Issues a token for one store.
 *
 * @param secret at least 32 random bytes, or text of that length, which only the servers know.
 * @throws InvariantError `argument` when the secret is shorter, or the claims are too long; `replica-id` when the name is none.
 *
 * @example
 * ```ts
 * import { checkToken, issueToken } from 'meldkit/store'
 *
 * const secret = crypto.getRandomValues(new Uint8Array(32))
 * const token = await issueToken(secret, { name: 'ann:phone', expiresIn: '1h' })
 * await checkToken(secret, { name: 'ann:phone', credentials: token }) // => true
 * await checkToken(secret, { name: 'bob', credentials: token }) // => 'the token is for a store of another name'
 * ```
 */
export async function issueToken(
  secret: string | Uint8Array,
  { name, expiresIn, claims = {} }: TokenOptions,
  nowMs: number = Date.now(),
): Promise<string> {
  checkNames([name])
  invariant(!name.includes('~'), 'replica-id', () => {
    return 'Token: a name cannot contain "~", which the store adds to the names of further tabs.'
  })
  const times = { iat: Math.floor(nowMs / 1000), exp: Math.ceil((nowMs + duration(expiresIn)) / 1000) }
  const content = [
    { alg: 'HS256', typ: 'JWT' },
    { ...claims, sub: name, ...times },
  ]
    .map(part => toBase64Url(bytesOf(JSON.stringify(part))))
    .join('.')
  const signature = new Uint8Array(await subtle().sign('HMAC', await keyOf(secret), bytesOf(content)))
  const token = `${content}.${toBase64Url(signature)}`
  invariant(token.length <= tokenLengthMax, 'argument', () => {
    return `Token: it would have ${token.length} characters, and at most ${tokenLengthMax} are accepted. Leave claims out.`
  })
  return token
}

/**
 * Checks the token that a store has sent as its `credentials`, for `authorize`. Resolves to `true`, or to why it is refused.
 *
 * The store must have the name in the token. So must its further tabs, which are called `ann:phone~x3f9` and the like.
 *
 * @param admit decides by the claims of a valid token what `authorize` returns, such as permissions. Everything is allowed if left out.
 * @throws InvariantError `argument` when the secret has less than 32 bytes.
 *
 * @example
 * ```ts
 * import type { StoreOptions } from 'meldkit/store'
 * import { checkToken } from 'meldkit/store'
 *
 * const secret = 'a secret of 32 random characters'
 * const all: StoreOptions = { authorize: (_, hello) => checkToken(secret, hello) }
 * const some: StoreOptions = {
 *   authorize: (_, hello) => checkToken(secret, hello, ({ role }) => ({ write: role === 'editor' })),
 * }
 * ```
 */
export async function checkToken<Answer extends Admission = Admission>(
  secret: string | Uint8Array,
  { name, credentials }: Pick<Hello, 'name' | 'credentials'>,
  admit: (claims: TokenClaims) => Answer | Promise<Answer> = () => true as Answer,
  nowMs: number = Date.now(),
): Promise<Answer | string> {
  const claims = await signedClaims(await keyOf(secret), credentials)
  if (typeof claims === 'string') return claims
  const { sub, exp, nbf = 0, iat = 0 } = claims
  const nowS = nowMs / 1000
  if (!isTime(exp)) return 'the token does not say when it expires (exp)'
  if (exp <= nowS) return 'the token has expired'
  if (!isTime(nbf) || !isTime(iat) || Math.max(nbf, iat) > nowS + aheadS) return 'the token is not valid yet'
  if (typeof sub !== 'string' || sub === '' || sub.includes('~'))
    return 'the token does not have the name of a store (sub)'
  if (!isNameOf(name, sub)) return 'the token is for a store of another name'
  return admit({ ...claims, sub, exp })
}

/** What a token says, if it is signed with the key; otherwise what is wrong with it. */
async function signedClaims(key: unknown, token: unknown): Promise<Readonly<Record<string, unknown>> | string> {
  if (typeof token !== 'string' || token === '') return 'there is no token in the credentials'
  if (token.length > tokenLengthMax) return `the token has more than ${tokenLengthMax} characters`
  const [head = '', body = '', signature, ...rest] = token.split('.')
  const header = recordOf(head)
  const signed = signature === undefined ? undefined : fromBase64Url(signature)
  if (header === undefined || signed === undefined || rest.length > 0) return 'the token is no JSON Web Token'
  // A header may name extensions that must be understood.
  if (header.alg !== 'HS256' || 'crit' in header) return 'the token is not signed with HS256'
  // Compares in constant time.
  const isSigned = await subtle().verify('HMAC', key, signed, bytesOf(`${head}.${body}`))
  if (!isSigned) return 'the token is not signed with the secret of this server'
  return recordOf(body) ?? 'the token is no JSON Web Token'
}

const isTime = (seconds: unknown): seconds is number => Number.isFinite(seconds)
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

function recordOf(part: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const bytes = fromBase64Url(part) as Uint8Array
    const value: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes))
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : undefined
  } catch {
    return undefined
  }
}

async function keyOf(secret: string | Uint8Array): Promise<unknown> {
  const bytes = typeof secret === 'string' ? bytesOf(secret) : secret
  const length = bytes instanceof Uint8Array ? bytes.length : 0
  invariant(length >= secretBytesMin, 'argument', () => {
    return `Token: the secret must have at least ${secretBytesMin} bytes, got ${length}. Make one with "openssl rand -base64 32".`
  })
  return subtle().importKey('raw', bytes, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign', 'verify'])
}

/** What this needs of Web Crypto, which Node and browsers have. */
interface Subtle {
  readonly importKey: (
    format: 'raw',
    bytes: Uint8Array,
    algorithm: { readonly name: 'HMAC'; readonly hash: 'SHA-256' },
    isExtractable: false,
    uses: readonly ['sign', 'verify'],
  ) => Promise<unknown>
  readonly sign: (algorithm: 'HMAC', key: unknown, bytes: Uint8Array) => Promise<ArrayBuffer>
  readonly verify: (algorithm: 'HMAC', key: unknown, signature: Uint8Array, bytes: Uint8Array) => Promise<boolean>
}

const subtle = (): Subtle => (globalThis as unknown as { readonly crypto: { readonly subtle: Subtle } }).crypto.subtle
