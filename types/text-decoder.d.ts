// src/ is compiled without the types of browsers and of Node. UTF-8 is the one thing of both that the library uses: it
// has no state, clock or input and output. Some hosts lack these classes, so only codec/utf8.ts uses them.

declare class TextDecoder {
  constructor(label: 'utf-8', options: { readonly fatal: true; readonly ignoreBOM: true })
  decode(bytes: Uint8Array): string
}

declare class TextEncoder {
  encode(text: string): Uint8Array
  encodeInto(text: string, bytes: Uint8Array): { read: number; written: number }
}
