// Origin checks, with the headers that browsers and proxies send.

import { EventEmitter } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { sameOrigin, webSocketServer } from 'meldkit/transport/websocket-server'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { gate, originIn } from '../../../src/adapters/transport/gate'
import { errorNaming } from '../../support/naming'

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

describe('a gate', () => {
  function warnings() {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    return warn.mock.calls
  }

  test.each([
    [{ address: '127.0.0.2' }, 0],
    [{ address: '::1' }, 0],
    [{ address: '::' }, 1],
    ['/socket', 0],
    [null, 0],
  ])('of a server at %j warns %i times, and stops waiting', (at, count) => {
    const logged = warnings()
    const server = Object.assign(new EventEmitter(), { address: () => at })
    const { watch } = gate(undefined, undefined)
    watch(server)
    server.emit('listening')
    expect([logged.length, server.eventNames()]).toEqual([count, []])
    watch(Object.assign(server, { listening: true }))
    expect([logged.length, server.eventNames()]).toEqual([count, []])
  })

  test.each([
    [{ origin: 'http://a.example' }, 0],
    [{ origin: 'http://b.example', cookie: 'a' }, 0],
    [{ origin: 'http://a.example', cookie: 'a' }, 1],
  ])('without a check accepts %j, and warns %i times', (headers, count) => {
    const logged = warnings()
    const isOpen = gate(undefined, undefined).isOpen(request({ host: 'b.example', ...headers }), vi.fn())
    expect([isOpen, logged.length]).toEqual([true, count])
  })

  test.each([
    [1, 'got 1'],
    [Promise.resolve(true), 'got a promise'],
  ])('refuses each request for the answer %s, and reports that once', (answer, got) => {
    const [{ isOpen }, onError] = [gate(undefined, () => answer as never), vi.fn()]
    expect([1, 2].map(() => isOpen(request({}), onError))).toEqual([false, false])
    expect(onError.mock.calls).toEqual([[errorNaming('argument', 'isOriginAllowed', got)]])
  })
})
