// A stored undo history keeps opening. undo.json has one undo step over two fields, and one redo step.

import { readFileSync } from 'node:fs'
import { undoOf } from 'meldkit/edit'
import { expect, test } from 'vitest'
import { inWorld, stackOf, storageWith } from '../edit/undo-support'

test(
  'the first format of undo records',
  inWorld(async ({ open }) => {
    const records = Object.entries<string>(JSON.parse(readFileSync(new URL('undo.json', import.meta.url), 'utf8')))
    const storage = await storageWith(
      records.map(([key, text]) => ({ key, value: new Uint8Array(Buffer.from(text, 'base64')) })),
    )
    const shop = await open({ storage })
    const { undo, redo } = undoOf(shop, ['notes', 'title'])
    expect([redo, undo].map(cross => cross() && shop.notes.value + shop.title.value)).toEqual(['abjam', 'abtea'])
    expect(stackOf(shop.notes).cross('undo')?.selection).toEqual({ at: 0 })
    expect(shop.notes.value + shop.title.value).toBe('')
  }),
)
