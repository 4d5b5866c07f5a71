// Origin checks, with the headers that browsers and proxies send.

import type { IncomingMessage } from 'node:http'
import { sameOrigin, webSocketServer } from 'meldkit/transport/websocket-server'
import { describe, expect, test } from 'vitest'
import { originIn } from '../../../src/adapters/transport/gate'

const request = (headers: IncomingMessage['headers'], socket: object = {}) => ({ headers, socket }) as IncomingMessage

describe('sameOrigin', () => {
  test.each<[string, string | undefined, IncomingMessage['headers'], object?]>([
    ['the same host and port', 'http://127.0.0.1:3000', { host: '127.0.0.1:3000' }],
    ['a program that is no browser', undefined, {}],
    ['a default port, named or not', 'https://app.example', { host: 'app.example:443' }],
    ['a default port without encryption', 'http://app.example:80', { host: 'app.example' }],
    ['other cases', 'HTTPS://App.Example', { host: 'aPP.example' }],
    ['a dot at the end', 'https://app.example.', { host: 'app.example' }],
    ['a dot before the port', 'http://app.example:8080', { host: 'app.example.:8080' }],
    ['IPv6', 'http://[::1]:3000', { host: '[0:0:0:0:0:0:0:1]:3000' }],
    ['international names', 'https://bücher.example', { host: 'xn--bcher-kva.example' }],
    ['a proxy that passes on the host', 'https://app.example', { host: 'app.example', 'x-forwarded-proto': 'wss' }],
    ['a proxy with a host of its own', 'https://app.example', { host: 'x:1', 'x-forwarded-host': 'app.example, y' }],
    ['encryption of its own', 'https://app.example', { host: 'app.example' }, { encrypted: true }],
  ])('accepts: %s', (_, origin, headers, socket) => {
    expect(sameOrigin(origin, request(headers, socket))).toBe(true)
  })

  test.each<[string, string, IncomingMessage['headers'], object?]>([
    ['a sandboxed frame', 'null', { host: 'null' }],
    ['another port', 'http://localhost:3001', { host: 'localhost:3000' }],
    ['the same port of another host', 'http://evil.example:3000', { host: 'localhost:3000' }],
    ['a subdomain', 'https://evil.app.example', { host: 'app.example' }],
    ['a name that only begins alike', 'https://app.example.evil.example', { host: 'app.example' }],
    ['no host', 'https://undefined', {}],
    ['an empty host', 'https://app.example', { host: '' }],
    ['a host that is none', 'https://app.example', { host: 'app.example/ x' }],
    ['a host with a user', 'https://app.example', { host: 'evil@app.example' }],
    ['an empty origin', '', { host: '' }],
    ['two origins', 'https://app.example, https://evil.example', { host: 'app.example' }],
    ['another scheme', 'capacitor://localhost', { host: 'localhost' }],
    ['a page without encryption', 'http://app.example', { host: 'app.example' }, { encrypted: true }],
    ['such a page behind a proxy', 'http://a.example', { host: 'a.example', 'x-forwarded-proto': 'https' }],
  ])('refuses: %s', (_, origin, headers, socket) => {
    expect(sameOrigin(origin, request(headers, socket))).toBe(false)
  })
})

describe('allowedOrigins', () => {
  test('accepts the listed origins, and clients without an origin', () => {
    const isIn = originIn(['https://App.example:443/', 'capacitor://localhost', 'http://[::1]:80'])
    const answers = (...origins: (string | undefined)[]) => origins.map(origin => isIn(origin, request({})))
    expect(answers(undefined, 'https://app.example', 'capacitor://localhost', 'http://[::1]')).not.toContain(false)
    expect(answers('null', '', 'http://app.example', 'https://app.example:444', 'https://x.app.example')).not.toContain(
      true,
    )
  })

  test.each(['app.example', '*', 'https://*.example', 'null', 'https://app.example/page', 'localhost:3000', 7])(
    'refuses %s at once',
    origin => {
      expect(() => webSocketServer({ port: 0, allowedOrigins: [origin as string] })).toThrow(
        /allowedOrigins must be a list such as \["https:\/\/app.example"\], got /,
      )
    },
  )

  test('cannot be combined with isOriginAllowed', () => {
    const both = { port: 0, allowedOrigins: [], isOriginAllowed: () => true }
    expect(() => webSocketServer(both)).toThrow('either allowedOrigins or isOriginAllowed')
  })
})
