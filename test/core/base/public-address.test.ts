import { expect, test } from 'vitest'
import { publicAddress } from '../../../src/core/base/log-text'

test.each([
  ['ws://ann:secret@host:80/path?token=secret', 'ws://host:80/path'],
  ['wss://host/path#secret', 'wss://host/path'],
  ['/path?token=secret', '/path'],
  ['ann:secret@127.0.0.1:11211', '127.0.0.1:11211'],
  ['redis://:secret@host:6379/0', 'redis://host:6379/0'],
  ['redis://:se?cret@host', 'redis://host'],
  ['postgres://ann:se/cr#et@host/db', 'postgres://host/db'],
  ['postgres://ann:secret@one:1,two:2/db?sslkey=secret', 'postgres://one:1,two:2/db'],
  ['http//ann:secret@host', 'host'],
  ['nats://secret@host', 'nats://host'],
  ['ws://ann:secret@[::1]:80/a@b', 'ws://[::1]:80/a@b'],
])('%s is shown as %s', (address, shown) => {
  expect(publicAddress(address)).toBe(shown)
})

test.each([
  'ws://127.0.0.1:8080',
  'ws://host/',
  'ws://host/room@2',
  'tls://[::1]:4222',
  'localhost:8080',
  '',
  'main db',
])('%s has no secrets and stays as it is', address => {
  expect(publicAddress(address)).toBe(address)
})
