/** The random id of a tab in `sessionStorage`, which is the `uncopiedId` of its IndexedDB storages. */

/** What this needs of a page. */
interface Tab {
  readonly sessionStorage?: {
    getItem(key: string): string | null
    setItem(key: string, value: string): void
    removeItem(key: string): void
  }
  readonly IDBTransaction?: { readonly prototype: object }
}

const tabKey = 'meldkit tab'

/**
 * An id that a tab keeps while it is reloaded. Copies of the database do not have it: browser profiles are restored and
 * moved to other devices, and tests begin with saved databases. Undefined where there are no tabs, as in workers, and
 * where a browser does not know `strict`.
 */
export function tabId(): string | undefined {
  try {
    const { sessionStorage: tab, IDBTransaction: transaction } = globalThis as Tab
    if (tab === undefined || transaction === undefined || !('durability' in transaction.prototype)) return undefined
    const id = tab.getItem(tabKey) ?? crypto.getRandomValues(new Uint32Array(4)).join('-')
    tab.setItem(tabKey, id)
    return id
  } catch {
    // It is full, or the page may not use it.
    return undefined
  }
}

/** Removes the id. That is always safe: a store without it only starts a new writer. */
export function forgetTabId(): void {
  try {
    ;(globalThis as Tab).sessionStorage?.removeItem(tabKey)
  } catch {
    // The page may not use it, so it has no id.
  }
}
