/**
 * Tokens that prove the name of a replica: JSON Web Tokens (RFC 7519) signed with HS256, which any backend can issue.
 *
 * The backend that signs users in issues the token, and `authorize` checks it. For other algorithms, see
 * docs/security.md#sign-in-providers.
 */

import { fromBase64Url, isBytes, toBase64Url } from '../../codec/byte-values'
import { decodeUtf8, encodeUtf8 } from '../../codec/utf8'
import { type Duration, duration } from '../../core/base/duration'
import { InvariantError, invariant, show } from '../../core/base/error'
import type { Hello } from '../connections/handshake'
import type { Admission } from '../connections/link-options'
import { checkNames } from '../options'
import { isNameOf } from '../persistence/identity'

/** The claims of a token: the registered JWT claims, with times in seconds, and your own. */
export interface TokenClaims {
  /** The replica name that the client must have. */
  readonly sub: string
  readonly exp: number
  readonly [claim: string]: unknown
}

/** Options of `issueToken`. */
export interface TokenOptions {
  /** The `replica` of the store that uses it, such as `ann:phone`. */
  readonly name: string
  /** The time during which a client can connect with the token, such as `'1h'`. */
  readonly expiresIn: Duration
  /** Custom claims from which to derive permissions, such as `{ role: 'editor' }`. */
  readonly claims?: Readonly<Record<string, unknown>>
  /** The servers that may accept the token, as the claim `aud`. Pass `audience` to `checkToken` too. */
  readonly audience?: string | readonly string[] | undefined
  /** The name of your backend, as the claim `iss`. */
  readonly issuer?: string | undefined
}

/** Options of `checkToken`, such as `{ audience: 'notes', issuer: 'https://app.example' }`. */
export interface CheckTokenOptions<Answer extends Admission = Admission> {
  /**
   * The names of this server. The claim `aud` must have one. Default: tokens with `aud` are refused, unless `admit`
   * reads it.
   *
   * If `admit` reads `aud`, it must check that claim itself. Copying all claims counts as reading `aud`.
   */
  readonly audience?: string | readonly string[] | undefined
  /**
   * The accepted values of the claim `iss`. Default: any, or none.
   *
   * If it is set, a token without that claim is refused.
   */
  readonly issuer?: string | readonly string[] | undefined
  /** Maps the claims of a valid token to the result, such as permissions. Default: full access. */
  readonly admit?: ((claims: TokenClaims) => Answer | Promise<Answer>) | undefined
}

/** The key of the server's time in a request of `testRooms`. It is a symbol, so no client's data can have it. */
export const serverTime: unique symbol = /* @__PURE__ */ Symbol('serverTime')

/** As long as the hash, which RFC 7518 demands. */
const secretBytesMin = 32
const tokenLengthMax = 4096
/** How far the clock of the backend may be ahead. */
const aheadS = 5

/**
 * Issues a signed JSON Web Token that lets one replica connect. Call it on your backend after sign-in.
 *
 * @param secret At least 32 random bytes, or a string of that length. Only servers may know it.
 * @throws InvariantError `argument` if the secret is too short or the claims are too long; `replica-id` if the name is
 * invalid.
 *
 * @example
 * ```ts
 * import { checkToken, issueToken } from 'meldkit/store'
 *
 * const secret = crypto.getRandomValues(new Uint8Array(32))
 * const token = await issueToken(secret, { name: 'ann:phone', expiresIn: '1h' })
 * await checkToken(secret, { name: 'ann:phone', credentials: token }) // => true
 * ```
 *
 * @see docs/security.md#authenticate-users-with-tokens
 */
export async function issueToken(
  secret: string | Uint8Array,
  { name, expiresIn, claims = {}, audience, issuer }: TokenOptions,
  nowMs: number = Date.now(),
): Promise<string> {
  checkNames([name])
  invariant(!name.includes('~'), 'replica-id', () => {
    return 'Token: a name cannot contain "~", which the store adds to the names of additional tabs.'
  })
  checkClaimOptions({ audience, issuer })
  invariant(!Array.isArray(issuer), 'argument', () => 'Token: a token has one issuer. Pass a string.')
  const times = { iat: Math.floor(nowMs / 1000), exp: Math.ceil((nowMs + duration(expiresIn)) / 1000) }
  const content = [
    { alg: 'HS256', typ: 'JWT' },
    { ...claims, ...(audience && { aud: audience }), ...(issuer && { iss: issuer }), sub: name, ...times },
  ]
    .map(part => toBase64Url(encodeUtf8(JSON.stringify(part))))
    .join('.')
  const signature = new Uint8Array(await subtle().sign('HMAC', await keyOf(secret), encodeUtf8(content)))
  const token = `${content}.${toBase64Url(signature)}`
  invariant(
    token.length <= tokenLengthMax,
    'argument',
    () =>
      `Token: it would have ${token.length} characters, and at most ${tokenLengthMax} are accepted. ` +
      'Remove some claims.',
  )
  return token
}

/**
 * Verifies the token in a client's `credentials`, for use in `authorize`. Resolves to `true`, or to the reason for
 * refusing it.
 *
 * The replica name must match the token. Additional tabs, with names like `ann:phone~x3f9`, match too.
 *
 * @param admit The options, or just their `admit`: a function that maps the claims of a valid token to the result.
 * @param options The options, if `admit` is a function. A number is the current time in milliseconds, for tests.
 * @throws InvariantError `argument` if the secret is shorter than 32 bytes, or an option is invalid.
 *
 * @example
 * ```ts
 * import { checkToken, type StoreOptions } from 'meldkit/store'
 *
 * const secret = 'a secret of 32 random characters'
 * const options: StoreOptions = {
 *   authorize: (_, hello) => checkToken(secret, hello, ({ role }) => ({ write: role === 'editor' })),
 * }
 * ```
 *
 * @see docs/security.md#authenticate-users-with-tokens
 */
export async function checkToken<Answer extends Admission = Admission>(
  secret: string | Uint8Array,
  hello: Pick<Hello, 'name' | 'credentials'>,
  admit?: CheckTokenOptions<Answer>['admit'] | CheckTokenOptions<Answer>,
  options: number | Omit<CheckTokenOptions, 'admit'> = {},
): Promise<Answer | string> {
  const given: CheckTokenOptions<Answer> = {
    ...(typeof admit === 'function' ? { admit } : admit),
    ...(typeof options === 'object' && options),
  }
  const { admit: answerTo = () => true as Answer, ...expected } = given
  checkClaimOptions(expected)
  const { audience, issuer } = expected
  const { name, credentials, [serverTime]: nowMs = Date.now() }: typeof hello & { [serverTime]?: number } = hello
  const nowS = (typeof options === 'number' ? options : nowMs) / 1000
  const claims = await signedClaims(await keyOf(secret), credentials)
  if (typeof claims === 'string') return claims
  const { sub, exp, aud, iss, nbf = 0, iat = 0 } = claims
  if (!isTime(exp)) return 'the token has no expiry time (exp)'
  if (exp <= nowS) return 'the token has expired'
  if (!isTime(nbf) || !isTime(iat) || Math.max(nbf, iat) > nowS + aheadS) return 'the token is not valid yet'
  if (typeof sub !== 'string' || sub === '' || sub.includes('~')) return 'the token has no replica name (sub)'
  if (!isNameOf(name, sub)) return 'the token is for another replica name'
  if (issuer !== undefined && !isAmong(iss, issuer)) return 'the token is not from an accepted issuer (iss)'
  if (audience !== undefined && ![aud].flat().some(each => isAmong(each, audience)))
    return 'the token is not for this audience (aud)'
  if (audience !== undefined || aud === undefined) return answerTo({ ...claims, sub, exp })
  // RFC 7519, 4.1.3: a server that `aud` does not name must refuse the token. A callback that reads it decides about
  // that.
  let isRead = false
  const answer = await answerTo({
    ...claims,
    sub,
    exp,
    get aud() {
      isRead = true
      return aud
    },
  })
  return isRead ? answer : 'the token has an audience (aud): pass the option audience to checkToken'
}

const isAmong = (claim: unknown, accepted: string | readonly string[]): boolean =>
  [accepted].flat().includes(claim as string)

/** A misspelled or empty option would silently skip a check. */
function checkClaimOptions(options: Pick<CheckTokenOptions, 'audience' | 'issuer'>): void {
  for (const [key, value] of Object.entries(options)) {
    invariant(key === 'audience' || key === 'issuer', 'argument', () => {
      return `Token: there is no option ${show(key)}. The options are audience, issuer and admit.`
    })
    const names = [value].flat()
    invariant(
      value === undefined || (names.length > 0 && names.every(name => typeof name === 'string' && name !== '')),
      'argument',
      () => {
        return `Token: ${key} must be a string or an array of strings, and not empty. Got ${show(value)}.`
      },
    )
  }
}

/** Returns the claims of a token that is signed with the key, or else the reason to refuse it. */
async function signedClaims(key: unknown, token: unknown): Promise<Readonly<Record<string, unknown>> | string> {
  if (typeof token !== 'string' || token === '') return 'there is no token in the credentials'
  if (token.length > tokenLengthMax) return `the token has more than ${tokenLengthMax} characters`
  const [head = '', body = '', signature, ...rest] = token.split('.')
  const header = recordOf(head)
  const signed = signature === undefined ? undefined : fromBase64Url(signature)
  if (header === undefined || signed === undefined || rest.length > 0) return 'the token is not a JSON Web Token'
  // A header may name extensions that must be understood.
  if (header.alg !== 'HS256' || 'crit' in header) return 'the token is not signed with HS256'
  // Compares in constant time.
  const isSigned = await subtle().verify('HMAC', key, signed, encodeUtf8(`${head}.${body}`))
  if (!isSigned) return 'the token is not signed with the secret of this server'
  return recordOf(body) ?? 'the token is not a JSON Web Token'
}

const isTime = (seconds: unknown): seconds is number => Number.isFinite(seconds)

function recordOf(part: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const bytes = fromBase64Url(part) as Uint8Array
    const value: unknown = JSON.parse(decodeUtf8(bytes))
    return typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : undefined
  } catch {
    return undefined
  }
}

async function keyOf(secret: string | Uint8Array): Promise<unknown> {
  const bytes = typeof secret === 'string' ? encodeUtf8(secret) : secret
  const length = isBytes(bytes) ? bytes.length : 0
  invariant(
    length >= secretBytesMin,
    'argument',
    () =>
      `Token: the secret must have at least ${secretBytesMin} bytes, got ${length}. ` +
      'Make one with "openssl rand -base64 32".',
  )
  return subtle().importKey('raw', bytes, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign', 'verify'])
}

/** The subset of Web Crypto that is used here. Node and browsers both have it. */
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

interface Globals {
  readonly crypto?: { readonly subtle?: Subtle }
  readonly process?: { readonly getBuiltinModule?: (name: 'node:crypto') => { readonly subtle: Subtle } }
}

function subtle(): Subtle {
  const here = globalThis as unknown as Globals
  // jsdom replaces Node's `crypto` with one that has no `subtle`.
  const found = here.crypto?.subtle ?? here.process?.getBuiltinModule?.('node:crypto').subtle
  if (found === undefined)
    throw new InvariantError(
      'argument',
      'Token: this runtime has no crypto.subtle. Issue and check tokens on your server.',
    )
  return found
}
