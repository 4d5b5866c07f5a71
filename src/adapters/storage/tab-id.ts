/** The random id of a tab in `sessionStorage`, which is the `uncopiedId` of its IndexedDB storages. */

/** The globals that this file uses. */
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
 * Returns an id that survives a reload of the tab, but is not copied with the database, as when a browser profile is
 * restored or a test loads a saved database. Returns undefined in workers, and in browsers without `strict` durability.
 */
export function tabId(): string | undefined {
  try {
    const { sessionStorage: tab, IDBTransaction: transaction } = globalThis as Tab
    if (tab === undefined || transaction === undefined || !('durability' in transaction.prototype)) return undefined
    const id = tab.getItem(tabKey) ?? crypto.getRandomValues(new Uint32Array(4)).join('-')
    tab.setItem(tabKey, id)
    return id
  } catch {
    // `sessionStorage` is full or blocked.
    return undefined
  }
}

/** Removes the id. That is always safe: a store without it makes its next changes under a new writer id. */
export function forgetTabId(): void {
  try {
    ;(globalThis as Tab).sessionStorage?.removeItem(tabKey)
  } catch {
    // `sessionStorage` is blocked, so it holds no id.
  }
}
