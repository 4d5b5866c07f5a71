/**
 * A persistent map that keeps the order in which names were added: a `ReadonlyMap` whose versions share their
 * structure.
 *
 * To set one of n values costs O(log n). To add or remove a name also copies the list of names.
 */
import { withPrototype } from '../base/objects'
import { type Champ, champDelete, champGet, champUpdate, emptyChamp } from './champ'
import { eachDifference } from './champ-diff'

/** One version of the map. */
export interface OrderedMap<Value> extends ReadonlyMap<string, Value> {
  /**
   * Returns a map with `name` set to `value`.
   *
   * @param owner A token for batch edits, as in `champUpdate`. Discard it before sharing the map.
   */
  with(name: string, value: Value, owner?: object): OrderedMap<Value>
  without(name: string): OrderedMap<Value>
}

/** Returns the empty map. */
export function orderedMap<Value>(): OrderedMap<Value> {
  return empty as unknown as OrderedMap<Value>
}

/** Visits the names whose values differ. O(d log n) for versions with d differences. */
export function eachChange<Value>(
  before: OrderedMap<Value>,
  after: OrderedMap<Value>,
  visit: (name: string, before: Value | undefined, after: Value | undefined) => void,
): void {
  eachDifference((before as unknown as Fields).byName, (after as unknown as Fields).byName, visit as never)
}

interface Fields {
  readonly byName: Champ<string, unknown>
  readonly names: readonly string[]
}

const made = <Value>(byName: Champ<string, Value>, names: readonly string[]): OrderedMap<Value> =>
  new MapRecord(byName, names) as unknown as OrderedMap<Value>

const methods: OrderedMap<unknown> & ThisType<OrderedMap<unknown> & Fields> = {
  get size() {
    return this.names.length
  },
  get(name) {
    // Fast path for a map with one entry: a client looks up its only peer many times for each message.
    return this.names.length === 1 && this.names[0] === name ? this.byName.slots[1] : champGet(this.byName, name)
  },
  has(name) {
    return champGet(this.byName, name) !== undefined
  },
  with(name, value, owner) {
    const byName = champUpdate(this.byName, name, () => value, owner)
    return made(byName, byName.size === this.names.length ? this.names : this.names.concat(name))
  },
  without(name) {
    const byName = champDelete(this.byName, name)
    return byName === this.byName
      ? this
      : made(
          byName,
          this.names.filter(other => other !== name),
        )
  },
  keys() {
    return this.names.values()
  },
  values() {
    return this.names.map(name => this.get(name)).values()
  },
  entries() {
    return this.names.map((name): [string, unknown] => [name, this.get(name)]).values()
  },
  [Symbol.iterator]() {
    return this.entries()
  },
  forEach(visit, self) {
    for (const name of this.names) visit.call(self, this.get(name), name, this)
  },
}

const MapRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly byName: Champ<string, unknown>,
      readonly names: readonly string[],
    ) {}
  },
  methods,
)

const empty: OrderedMap<never> = /* @__PURE__ */ made(emptyChamp(), [])
