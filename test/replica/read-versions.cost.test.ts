// A value is derived from that of an earlier version, but must not keep all earlier versions alive.
// @module-tag slow

import { expect, test } from 'vitest'
import {
  type AnyCrdt,
  change,
  type Edit,
  list,
  lwwRegister,
  movableList,
  orMap,
  replica,
  richText,
  text,
  tree,
  type Value,
  view,
} from '../../src/index'
import { heapUsed } from './support'

interface Use<T extends AnyCrdt> {
  add(all: Edit<T>, i: number): unknown
  edit(all: Edit<T>, i: number): unknown
  read(value: Value<T>): unknown
}

function forgetsVersions<T extends AnyCrdt>(type: T, { add, edit, read }: Use<T>): void {
  test(`${type.tag}: reading after each change does not keep the earlier versions`, () => {
    let [version] = change(type, replica(type, 'alice'), all => {
      for (let i = 0; i < 1000; i++) add(all, i)
    })
    const run = (from: number, to: number) => {
      for (let i = from; i < to; i++) {
        version = change(type, version, all => void edit(all, i))[0]
        read(view(type, version))
      }
    }
    run(0, 200)
    const before = heapUsed()
    run(200, 1200)
    // A copy of 1,000 items for each version would take 8 MB.
    expect(heapUsed() - before).toBeLessThan(3 * 2 ** 20)
    expect(read(view(type, version))).toBeDefined()
  })
}

const Cell = lwwRegister(0)

forgetsVersions(list(Cell), {
  add: (cells, i) => cells.push().set(i),
  edit: (cells, i) => cells.at(5).set(i),
  read: cells => cells[5],
})
forgetsVersions(movableList(Cell), {
  add: (cells, i) => cells.push().set(i),
  edit: (cells, i) => cells.at(5).set(i),
  read: cells => cells[5],
})
forgetsVersions(tree(Cell), {
  add: nodes => nodes.create(null),
  edit: (nodes, i) => nodes.at('1@alice').set(i),
  read: nodes => nodes.roots[5],
})
forgetsVersions(orMap(Cell), {
  add: (cells, i) => cells.at(`${i}`).set(i),
  edit: (cells, i) => cells.at('5').set(i),
  read: cells => cells.get('5'),
})
forgetsVersions(text(), {
  add: letters => letters.insert(0, 'ab'),
  edit: (letters, i) => letters.insert(1000 + i, 'a'),
  read: letters => letters[5],
})
forgetsVersions(richText(), {
  add: letters => [letters.insert(0, 'ab'), letters.mark(0, 1, 'bold')],
  edit: (letters, i) => letters.insert(1000 + i, 'a'),
  read: letters => letters.spans[5],
})
