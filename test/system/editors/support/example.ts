// Opens a page of examples/editors/ for two users, on a server of its own.

import { memoryStorage } from 'meldkit/storage/memory'
import { serve } from '../../../../examples/editors/notes/server'
import { type Seat, twoSeats } from './browser'

export async function openExample(name: string) {
  const server = await serve(0, memoryStorage())
  const errors: string[] = []
  async function visit({ page }: Seat, query: string) {
    await page.goto(`${server.url}/${name}?${query}`)
    await page.locator('#status', { hasText: 'online' }).waitFor()
    const shows = (text: string) =>
      page.waitForFunction(
        text =>
          `${document.querySelector('main')?.textContent} ${document.querySelector('textarea')?.value}`.includes(text),
        text,
      )
    return { page, shows }
  }
  const seats = await twoSeats(errors)
  const [alice, bob] = await Promise.all([
    visit(seats[0], 'name=Alice&color=teal'),
    visit(seats[1], 'name=Bob&color=crimson'),
  ])
  return {
    alice,
    bob,
    errors,
    store: server.store,
    close: () => Promise.all([alice.page.close(), bob.page.close()]).finally(server.close),
  }
}
