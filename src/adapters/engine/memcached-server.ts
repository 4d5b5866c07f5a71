/**
 * A client for one memcached server, built on a small part of the package memjs.
 *
 * memjs mixes up responses after a connection breaks in the middle of one, and drops pending callbacks when a server
 * stops. So a client is discarded after its first failure, and callers set their own timeout. memjs also lacks
 * compare-and-set, so this file builds that request itself.
 */
import { Client, Server, Utils } from 'memjs'
import { InvariantError, show } from '../../core/base/error'
import { publicAddress } from '../../core/base/log-text'

interface Login {
  readonly username?: string | undefined
  readonly password?: string | undefined
}

/** A value and its CAS token. */
export interface MemcachedEntry {
  readonly value: Uint8Array
  readonly version: Buffer
}

/** One server. Calls reject when it cannot be reached. */
export interface MemcachedServer {
  readonly get: (key: string) => Promise<MemcachedEntry | undefined>
  /**
   * Resolves to false when another writer was faster. A value that the server refuses, as too large for example, is
   * dropped.
   */
  readonly store: (key: string, value: Uint8Array, expireS: number, before?: MemcachedEntry) => Promise<boolean>
  /** Closes the connection and rejects the pending calls that memjs still tracks. The next call reconnects. */
  readonly drop: () => void
}

interface Response {
  readonly header: { readonly status: number; readonly cas: Buffer }
  readonly val: Buffer
}

/** SET is not used: when the server refuses its value, it also deletes the old one. */
const getCode = 0
const addCode = 2
const replaceCode = 3
const done = 0
const missing = 1
const exists = 2

/**
 * Reads `user:password@host:port`, where only the host is required. memjs would split an IPv6 address at each colon.
 */
function parseAddress(address: string) {
  const [, username, password, ipv6, name, digits] =
    /^(?:([^:@]*)(?::([^@]*))?@)?(?:\[([\da-f.]*:[\da-f:.]+(?:%[\w.-]+)?)\]|([\p{L}\w.-]+))(?::(\d*))?$/iu.exec(
      address.trim(),
    ) ?? []
  const host = ipv6 ?? name
  const port = Number(digits || 11211)
  if (host !== undefined && port > 0 && port < 65536 && !address.includes('://'))
    return { host, port, username, password }
  const shown = publicAddress(address)
  const message = `memcached: cannot read the address ${show(shown)}. Use "host:11211", or "[::1]:11211" for IPv6.`
  throw new InvariantError('argument', message, shown)
}

/**
 * Connects at the first call.
 *
 * @throws InvariantError `argument` when the address cannot be read.
 */
export function memcachedServer(address: string, { username, password }: Login): MemcachedServer {
  // Like memjs, accept several servers separated by commas.
  const endpoints = address.split(',').map(parseAddress)
  let client: Client | undefined

  function connect(): Client {
    const servers = endpoints.map(endpoint =>
      // Set the credentials afterwards: the constructor would take missing ones from the environment.
      Object.assign(new Server(endpoint.host, endpoint.port, '', '', { timeout: 60, conntimeout: 5 }), {
        username: endpoint.username || username,
        password: endpoint.password || password,
      }),
    )
    // The caller retries, and has its own deadline.
    return new Client(servers, { retries: 1, logger: { log() {} } })
  }

  function send(key: string, code: number, extras: Buffer, value: Buffer, version?: Buffer): Promise<Response> {
    client ??= connect()
    const sender = client
    sender.incrSeq()
    const request = Utils.makeRequestBuffer(code, key, extras, value, sender.seq)
    version?.copy(request, 16)
    return new Promise((resolve, reject) => {
      sender.perform(key, request, sender.seq, (error, response: Response) => {
        if (error === null) resolve(response)
        else reject(error)
      })
    })
  }

  return {
    async get(key) {
      const { header, val } = await send(key, getCode, Buffer.alloc(0), Buffer.alloc(0))
      if (header.status !== done) return undefined
      return { value: new Uint8Array(val), version: Buffer.from(header.cas) }
    },
    async store(key, value, expireS, before) {
      const extras = Buffer.alloc(8)
      extras.writeUInt32BE(expireS, 4)
      const code = before === undefined ? addCode : replaceCode
      const { header } = await send(key, code, extras, Buffer.from(value), before?.version)
      return header.status !== missing && header.status !== exists
    },
    drop() {
      // `close` would wait for the server to close its end, which a hung server never does.
      for (const server of client?.servers ?? []) server.error(new Error('The connection was closed.'))
      client = undefined
    },
  }
}
