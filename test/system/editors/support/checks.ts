// Assertions that poll, so that a slow machine only takes longer.

import { expect, vi } from 'vitest'
import { storedText } from './schema'
import type { Room } from './stage'

const patience = { timeout: Number(process.env.MELDKIT_PATIENCE_MS ?? 60_000), interval: 20 }

export const eventually = <T>(read: () => T) => expect.poll(read, patience)

/** Waits until all stores are equal, and all editors. With `text`, that is what they hold. */
export function settled({ alice, bob, server, field }: Room, text?: string): Promise<void> {
  return vi.waitFor(async () => {
    const pages = await Promise.all(
      [alice, bob].map(({ page }) =>
        page
          .evaluate(() =>
            JSON.stringify({ value: tab.handle.value, contents: tab.contents(), text: tab.editor.text() }),
          )
          .then(JSON.parse),
      ),
    )
    const { value } = server[field]
    if (text !== undefined) expect(storedText(field, value), 'the server').toBe(text)
    for (const page of pages) {
      expect(page.value, 'a store').toEqual(value)
      for (const content of page.contents) expect(content, 'an editor').toEqual(pages[0].contents[0])
      if (text !== undefined || field === 'note') expect(page.text, 'an editor').toBe(text ?? value)
    }
  }, patience)
}

/** Starts with a text that neither user can undo. */
export function given(room: Room, text: string): Promise<void> {
  room.write(0, room.field === 'page' ? `${text}\n` : text)
  return settled(room, text)
}
