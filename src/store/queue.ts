/** A linked list, so all operations are O(1) and an empty queue holds no array. */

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
