// The stored form of an undone deletion: of two elements one shows, and one awaits the undo of another writer.

import {
  type AnyCrdt,
  decode,
  encode,
  list,
  lwwRegister,
  merge,
  reconcile,
  record,
  replica,
  text,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'

function undone(type: AnyCrdt, value: string | string[]): string {
  const [full] = reconcile(type, replica(type, 'a'), value)
  const [empty] = reconcile(type, full, value.slice(2))
  const [other] = reconcile(type, merge(type, replica(type, 'b'), full), value.slice(1))
  const bytes = encode(
    type,
    undo(type, merge(type, empty, other), record(type, undoHistory(type), full, empty)).replica,
  )
  expect(view(type, decode(type, bytes))).toEqual(value.slice(1))
  return Buffer.from(bytes).toString('base64')
}

test('revivals keep their bytes', () => {
  expect(undone(text(), 'hi')).toBe(
    'TQEv6y3VWRnTRAACAAFhAgEDAQTi1aLjGAMAAWICAQABAd76h6CfAgKGAQEBAgACDQIAAAEAAgEABgADAwIBAQgAAAIBAgEBAQABAQQBAwAAA' +
      'QIBAQEBAAEBBAEDAAAABGhp',
  )
  expect(undone(list(), ['h', 'i'])).toBe(
    'TQGaD0FYXLutXQACAAFhAgEDAQTIsZ3upUUDAAFiAgEAAQHe+oegnwIChgEBAQIAAg0CAAABAAIBAAYAAwMCAQEIAAACAQIBAQEAAQEEAQMAA' +
      'AECAQEBAQABAQQBAwAAAAKBaIFp',
  )
  expect(undone(list(lwwRegister('')), ['h', 'i'])).toBe(
    'TQFO1VSnRTBsMgACAAFhAgEHAQie2ZWrlSsDAAFiAgEAAQHe+oegnwIChgEBAQIAAg0CAAABAAIBAAYCAwcCAQEIAAACAQIBAQEAAQEGAQUAA' +
      'AECAQEBAQABAQYBBQAAAALSAwELgWhIgWk=',
  )
})
