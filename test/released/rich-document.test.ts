// The stored form of a rich document, with every coded name, a spelled one, and one that overlaps.

import { change, decode, encode, replica, richDocument, view } from 'meldkit'
import { expect, test } from 'vitest'

test('a rich document keeps its bytes', () => {
  const Page = richDocument({ note: { overlaps: true } })
  const [page] = change(Page, replica(Page, 'a'), edit => {
    edit.insert(0, 'hi')
    for (const name of 'block embed link bold italic underline strike code color note'.split(' ')) edit.mark(0, 1, name)
  })
  const bytes = encode(Page, page)
  expect(Buffer.from(bytes).toString('base64')).toBe(
    'TQFna+x0TI7a2wABAAFhAgELAQzhwuWz3T4BAgEBAgACCQIAAAAEaGnWAQEDAgABAQECAQECTAQAAQEBAgEBAkwGAAEBAQIBAQJMCAABAQEBA' +
      'QICTAoAAQEBAQECAkwMAAEBAQEBAgJMDgABAQEBAQICTBAAAQEBAQECAkwAhWNvbG9yAAEBAQEBAgJIAYRub3RlAAEBAQIBAQI=',
  )
  expect(view(Page, decode(richDocument(), bytes))).toEqual(view(Page, page))
})
