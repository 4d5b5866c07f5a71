// All common file encodings decode to the same text.

import { expect, test } from 'vitest'
import { fileText } from '../../../src/lab/cli/file-text'

const text = '{"name":"größe 名 👩‍🔬 \ufffd"}\n# the end\n'
const utf16 = (value: string) => Buffer.from(value, 'utf16le')

test.each<[string, Buffer]>([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${text}`)],
  ['UTF-16, as PowerShell redirects', utf16(`\ufeff${text}`)],
  ['UTF-16, big endian', utf16(`\ufeff${text}`).swap16()],
  ['UTF-16 without a mark', utf16(text)],
  ['UTF-16, big endian, without a mark', utf16(text).swap16()],
  ['CRLF line endings', Buffer.from(text.replaceAll('\n', '\r\n'))],
  ['CR line endings', Buffer.from(text.replaceAll('\n', '\r'))],
])('%s', (_, bytes) => {
  expect(fileText(bytes)).toBe(text)
})

test('an old code page is refused with its line', () => {
  expect(() => fileText(Buffer.from('a\nb\ngröße\n', 'latin1'))).toThrow('line 3 is not UTF-8. Save the file as UTF-8.')
  expect(fileText(Buffer.from(''))).toBe('')
})
