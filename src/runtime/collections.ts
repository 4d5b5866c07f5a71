/** Collections that use little memory while nearly empty. A server has a store per document, each with many. */

const none = /* @__PURE__ */ Symbol('none')

/** A `Map` for string or object keys that allocates a hash table only for its second entry. */
export class FewMap<Key, Value> {
  size = 0
  /** The key of the only entry. `none` if the map is empty or uses `#table`. */
  #key: Key | typeof none = none
  #value: Value | undefined = undefined
  #table: Map<Key, Value> | undefined = undefined

  has(key: Key): boolean {
    return this.#table?.has(key) ?? this.#key === key
  }

  get(key: Key): Value | undefined {
    if (this.#table !== undefined) return this.#table.get(key)
    return this.#key === key ? this.#value : undefined
  }

  set(key: Key, value: Value): void {
    if (this.#table === undefined && this.#key !== none && this.#key !== key) {
      const table = new Map(this.entries())
      this.clear()
      this.#table = table
    }
    if (this.#table !== undefined) this.#table.set(key, value)
    else {
      this.#key = key
      this.#value = value
    }
    this.size = this.#table?.size ?? 1
  }

  delete(key: Key): boolean {
    if (!this.has(key)) return false
    if (this.size === 1) this.clear()
    else if (this.#table?.delete(key)) this.size--
    return true
  }

  clear(): void {
    this.size = 0
    this.#key = none
    this.#value = undefined
    this.#table = undefined
  }

  entries(): Iterable<[Key, Value]> {
    return this.#table ?? (this.#key === none ? [] : [[this.#key, this.#value as Value]])
  }

  keys(): IterableIterator<Key> {
    return this.#table?.keys() ?? (this.#key === none ? [] : [this.#key]).values()
  }

  values(): IterableIterator<Value> {
    return this.#table?.values() ?? (this.#key === none ? [] : [this.#value as Value]).values()
  }
}

/** A `Set` that allocates a hash table only for its second item. */
export class FewSet<Item> extends FewMap<Item, true> {
  add(item: Item): void {
    this.set(item, true)
  }

  [Symbol.iterator](): IterableIterator<Item> {
    return this.keys()
  }
}

/** Sets an entry and makes it the newest. If the map then has more than `sizeMax` entries, the oldest is dropped. */
export function setNewest<Key, Value>(
  map: FewMap<Key, Value> | Map<Key, Value>,
  key: Key,
  value: Value,
  sizeMax = Infinity,
): void {
  map.delete(key)
  map.set(key, value)
  if (map.size > sizeMax) map.delete(map.keys().next().value as Key)
}

interface Cell<Item> {
  readonly item: Item
  next: Cell<Item> | undefined
}

/** A linked list, so all operations are O(1) and an empty queue holds no array. */
export class Queue<Item> {
  #head: Cell<Item> | undefined
  #tail: Cell<Item> | undefined

  /** Returns the oldest item, or undefined if the queue is empty. */
  first(): Item | undefined {
    return this.#head?.item
  }

  push(item: Item): void {
    const cell = { item, next: undefined }
    if (this.#tail === undefined) this.#head = cell
    else this.#tail.next = cell
    this.#tail = cell
  }

  /** Removes and returns the oldest item. */
  shift(): Item | undefined {
    const head = this.#head
    if (head === this.#tail) this.clear()
    else this.#head = head?.next
    return head?.item
  }

  clear(): void {
    this.#head = this.#tail = undefined
  }
}
