// Tabs of one browser whose storage has spares, and which start offline.

import { type Story, story } from '../protocol/outbox/stories'
import type { Browser } from '../support/world/browser'
import type { Disk } from '../support/world/disk'
import type { Line } from '../support/world/network'
import type { OpenOptions } from '../support/world/world'
import { edit, schema, type Tab } from './notes'

export interface Phone extends Story {
  readonly storage: Disk
  readonly tabs: Browser
  readonly line: Line
  readonly tab: (options?: OpenOptions) => Promise<Tab>
  /** Adds a note, and resolves to the outcome of saving it. */
  readonly add: (tab: Tab, note: string) => Promise<string>
  readonly suspend: (page: object) => void
  readonly wake: (page: object) => void
}

export const onPhone = <Args extends unknown[]>(body: (phone: Phone, ...args: Args) => Promise<void>) =>
  story<Args>(true, (w, ...args) => {
    const [storage, tabs, line] = [w.disk(), w.browser(), w.at.line()]
    storage.hasSpares = true
    w.takeTimeouts()
    line.cut()
    async function add(tab: Tab, note: string): Promise<string> {
      const kinds = new Set<string>()
      for (const receipt of edit(tab, note)) kinds.add(await w.reached(receipt, 'saved'))
      return [...kinds].join()
    }
    const phone: Phone = {
      ...{ ...w, storage, tabs, line, add },
      tab: options => w.open(schema, { disk: storage, peers: [tabs, line], ...options }),
      suspend: page => w.processOf(page).suspend(),
      wake: page => w.processOf(page).wake(),
    }
    return body(phone, ...args)
  })
