// One person at one page: real keys, clipboard and input method, sent through the browser.

import type { Seat } from './browser'
import { storedText } from './schema'
import type { TabOptions } from './tab'

export type User = Awaited<ReturnType<typeof newUser>>

export async function newUser(seat: Seat, url: string, name: string) {
  const { page } = seat
  let options: TabOptions
  await page.goto(url)
  const value = () => page.evaluate(() => tab.handle.value)
  return {
    page,
    value,
    stored: async () => storedText(options.field, await value()),
    isSaved: () => page.evaluate(field => tab.store.status().data[field]?.isSaved, options.field),
    text: () => page.evaluate(() => tab.editor.text()),
    selection: () =>
      page.evaluate(() => {
        const { anchor, head } = tab.editor.selection()
        return [anchor, head]
      }),
    /** Returns the names on the remote carets. */
    carets: () => page.locator('.meldkit-caret').allTextContents(),
    select: (anchor: number, head = anchor) =>
      page.evaluate(range => tab.editor.select(...range), [anchor, head] as const),
    /** Characters that have no key come from the input method. */
    async type(text: string) {
      for (const character of text) await (character <= '~' ? page.keyboard.type(character) : seat.commit(character))
    },
    /** Presses ten keys at a time, where `type` waits for the page after each. */
    async typeFast(text: string) {
      for (const burst of text.match(/.{1,10}/g) ?? []) await seat.burst(burst)
    },
    press: (keys: string) => page.keyboard.press(keys),
    /** Shows a word that the input method has not finished. */
    compose: seat.compose,
    /** Finishes a composition, or inserts text as an emoji picker does. */
    commit: seat.commit,
    async paste(text: string) {
      await page.evaluate(text => navigator.clipboard.writeText(text), text)
      await page.keyboard.press('ControlOrMeta+v')
    },
    /** Sends the editing command of the browser's menu, without its shortcut. */
    async menu(command: 'undo' | 'redo') {
      if (await page.evaluate(() => !!tab.editor.menu)) return page.evaluate(name => tab.editor.menu?.(name), command)
      // Opening a menu takes longer than the page's pending timers.
      await page.evaluate(() => new Promise(resolve => setTimeout(resolve)))
      await seat.menu(command)
    },
    async join(room: Pick<TabOptions, 'room' | 'field'>) {
      options = { ...room, name, isOnline: true }
      await page.evaluate(options => join(options), options)
      await page.evaluate(() => tab.store.synced({ deadline: '2m' }).then(() => {}))
    },
    async setOnline(isOnline: boolean) {
      options = { ...options, isOnline }
      await page.evaluate(isOnline => tab.setOnline(isOnline), isOnline)
    },
    /** Loads the page again without closing its store. An offline page stays offline. */
    async reload() {
      await page.goto(url)
      await page.evaluate(options => join(options), options)
    },
  }
}
