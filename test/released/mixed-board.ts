// The data of a room in which releases mix: random edits, and the values that they must leave in any order.

import type { Store } from 'meldkit/store'
import type { Release } from '../support/last-release'

/** With `isApart`, the map `tasks` is alone in its class. */
export function boardOf(m: Release, isApart: boolean) {
  const beside = (isApart ? m.causal : m.eventual) as typeof m.eventual
  return {
    tasks: m.eventual(m.orMap(m.struct({ column: m.lwwRegister(0), votes: m.pnCounter() }))),
    tags: beside(m.addWinsSet<string>()),
    names: beside(m.lwwMap<number>()),
    title: beside(m.lwwRegister('')),
    visits: beside(m.pnCounter()),
    notes: m.causal(m.text()),
  }
}

export type Board = Store<ReturnType<typeof boardOf>>

/** Clients that load on demand subscribe to these rows. */
export const firstColumn = { where: { column: 0 } }

/** Each edit adds something unique, or removes something that its store shows. So their order does not matter. */
export class Edits {
  private readonly tasks = new Map<string, { readonly column: number; readonly votes: number }>()
  private readonly tags = new Set<string>()
  private readonly names = new Set<string>()
  private readonly letters = new Set<string>()
  private title = ''
  private visits = 0
  private count = 0

  constructor(private readonly below: (count: number) => number) {}

  /** Makes a random edit, and describes it. */
  edit(store: Board, kind = this.below(12)): string {
    const { below, tasks, tags, names, letters } = this
    const number = ++this.count
    const some = (items: Iterable<string>, use: (item: string) => unknown): string => {
      const all = [...items]
      const item = all[below(all.length || 1)]
      if (item !== undefined) use(item)
      return item?.trim() ?? 'nothing'
    }
    // A vote and a deletion of one row would conflict, so a row gets only one of the two.
    const keys = (prefix: string) => [...store.tasks.value.keys()].filter(key => key.startsWith(prefix))
    const [name, letter] = [String(number), String.fromCharCode(0x4e00 + number)]
    switch (kind) {
      case 0:
        tags.add(name)
        // Only a snapshot frees the record of a long value.
        store.tags.change(edit => edit.add(name.padEnd(number % 3 === 1 ? 10_000 : 0)))
        return `adds the tag ${name}`
      case 1:
        return `removes the tag ${some(store.tags.value, tag => {
          tags.delete(tag.trim())
          store.tags.change(edit => edit.delete(tag))
        })}`
      case 2:
        letters.add(letter)
        store.notes.change(edit => edit.insert(below(store.notes.value.length + 1), letter))
        return `types ${letter}`
      case 3:
        return `erases ${some(store.notes.value, old => {
          letters.delete(old)
          store.notes.change(edit => edit.delete(store.notes.value.indexOf(old), 1))
        })}`
      case 4:
        names.add(name)
        store.names.change(edit => edit.set(name, number))
        return `adds the name ${name}`
      case 5:
        return `removes the name ${some(store.names.value.keys(), key => {
          names.delete(key)
          store.names.change(edit => edit.delete(key))
        })}`
      case 6:
        this.title = name
        this.visits += number
        store.title.change(edit => edit.set(name))
        store.visits.change(edit => edit.increment(number))
        return `sets the title ${name}, and counts it`
      case 7:
        return `deletes ${some(keys('drop'), key => {
          tasks.delete(key)
          store.tasks.change(edit => edit.delete(key))
        })}`
      case 8:
      case 9:
        return `gives ${number} votes to ${some(keys('keep'), key => {
          const { column, votes } = tasks.get(key)!
          tasks.set(key, { column, votes: votes + number })
          store.tasks.change(edit => edit.at(key).votes.increment(number))
        })}`
      default: {
        const [key, column] = [`${kind === 10 ? 'keep' : 'drop'} ${name}`, below(3) === 0 ? 1 : 0]
        tasks.set(key, { column, votes: 0 })
        store.tasks.change(edit => edit.at(key).column.set(column))
        return `creates ${key} in column ${column}`
      }
    }
  }

  /** Returns what `valuesOf` must return in the end. All clocks agree, so the last title wins. */
  expected(isOnDemand: boolean): ReturnType<typeof valuesOf> {
    const { tasks, tags, names, letters, title, visits } = this
    const rows = [...tasks].filter(([, { column }]) => !isOnDemand || column === 0)
    return { ...sorted(rows, tags, names, letters), title, visits }
  }
}

type Row = readonly [string, { readonly column: number; readonly votes: number }]

const sorted = (rows: Iterable<Row>, tags: Iterable<string>, names: Iterable<string>, letters: Iterable<string>) => ({
  tasks: [...rows].map(([key, { column, votes }]) => `${key} in ${column} with ${votes}`).sort(),
  tags: [...tags].map(tag => tag.trim()).sort(),
  names: [...names].sort(),
  letters: [...letters].sort(),
})

export function valuesOf({ tasks, tags, names, notes, title, visits }: Board, isOnDemand: boolean) {
  const rows = [...tasks.value].filter(([, { column }]) => !isOnDemand || column === 0)
  return { ...sorted(rows, tags.value, names.value.keys(), notes.value), title: title.value, visits: visits.value }
}
