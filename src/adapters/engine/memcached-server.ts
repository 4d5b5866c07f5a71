/**
 * One memcached server, through the package memjs, of which only what is safe is used.
 *
 * memjs mixes up answers when a connection broke in the middle of one, and forgets who waits when a server goes away. So a client
 * that has failed once is thrown away, and whoever calls has a deadline of its own. It has no compare-and-set either, but lets one
 * write the request.
 */
import { Client, Utils } from 'memjs'

/** Where a server is, and as whom it is asked. */
export interface MemcachedServerOptions {
  /** As `127.0.0.1:11211`. */
  readonly address: string
  readonly username?: string | undefined
  readonly password?: string | undefined
}

/** A value with the version that a compare-and-set names. */
export interface MemcachedEntry {
  readonly value: Uint8Array
  readonly version: Buffer
}

/** One server. Everything rejects when it cannot be reached, or refuses. */
export interface MemcachedServer {
  readonly get: (key: string) => Promise<MemcachedEntry | undefined>
  /** Whether it was stored: not if the key has another version by now, or has a value though there was none. */
  readonly store: (key: string, value: Uint8Array, expireS: number, before?: MemcachedEntry) => Promise<boolean>
  /** Ends the connection; who waits is refused, if memjs has not forgotten it. The next call makes another. */
  readonly drop: () => void
}

interface Response {
  readonly header: { readonly status: number; readonly cas: Buffer }
  readonly val: Buffer
}

const [getCode, setCode, addCode] = [0, 1, 2]
const [done, missing, exists] = [0, 1, 2]

/** Connects when it is first asked. */
export function memcachedServer({ address, username, password }: MemcachedServerOptions): MemcachedServer {
  let client: Client | undefined

  function ask(key: string, code: number, extras: Buffer, value: Buffer, version?: Buffer): Promise<Response> {
    client ??= Client.create(address, {
      // It is up to the caller to try again, and to say for how long.
      retries: 1,
      timeout: 60,
      conntimeout: 5,
      logger: { log() {} },
      ...(username !== undefined && { username, password }),
    })
    const asked = client
    asked.incrSeq()
    const request = Utils.makeRequestBuffer(code, key, extras, value, asked.seq)
    version?.copy(request, 16)
    return new Promise((resolve, reject) => {
      asked.perform(key, request, asked.seq, (error, response: Response) => {
        if (error === null) resolve(response)
        else reject(error)
      })
    })
  }

  return {
    async get(key) {
      const { header, val } = await ask(key, getCode, Buffer.alloc(0), Buffer.alloc(0))
      if (header.status === missing) return undefined
      if (header.status !== done) throw new Error(`memcached refused a get with status ${header.status}.`)
      return { value: new Uint8Array(val), version: Buffer.from(header.cas) }
    },
    async store(key, value, expireS, before) {
      const extras = Buffer.alloc(8)
      extras.writeUInt32BE(expireS, 4)
      const code = before === undefined ? addCode : setCode
      const { header } = await ask(key, code, extras, Buffer.from(value), before?.version)
      if (header.status === missing || header.status === exists) return false
      if (header.status !== done) throw new Error(`memcached refused a value with status ${header.status}.`)
      return true
    },
    drop() {
      // To close it would wait for the server to end the connection, too, and one that hangs does not.
      for (const server of client?.servers ?? []) server.error(new Error('The connection was given up.'))
      client = undefined
    },
  }
}
