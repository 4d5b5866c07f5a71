// The data that each released version has written: every type, under every guarantee that takes it.

import type { Schema } from 'meldkit'
import * as m from 'meldkit'

type Library = typeof m

/** Builds the types from the exports of a release. */
function declared(m: Library) {
  const todoFields = { title: m.lwwRegister(''), done: m.enableWinsFlag(), votes: m.pnCounter() }
  const todo = m.struct(todoFields)

  const types = {
    pnCounter: m.pnCounter(),
    gCounter: m.gCounter(),
    resettableCounter: m.resettableCounter(),
    boundedCounter: m.boundedCounter(0),
    lwwRegister: m.lwwRegister('start'),
    mvRegister: m.mvRegister(),
    maxRegister: m.maxRegister(),
    minRegister: m.minRegister(),
    enableWinsFlag: m.enableWinsFlag(),
    disableWinsFlag: m.disableWinsFlag(),
    addWinsSet: m.addWinsSet(),
    removeWinsSet: m.removeWinsSet(),
    growOnlySet: m.growOnlySet(),
    causalLengthSet: m.causalLengthSet(),
    lwwMap: m.lwwMap(),
    mvMap: m.mvMap(),
    orMap: m.orMap(todo),
    struct: todo,
    openStruct: m.openStruct({ a: m.lwwRegister(0), b: m.addWinsSet() }),
    text: m.text(),
    list: m.list(),
    listOfStructs: m.list(todo),
    movableList: m.movableList(),
    richText: m.richText({ bold: {}, link: { grows: 'none' }, comment: { overlaps: true } }),
    tree: m.tree(m.lwwRegister('')),
    presence: m.presence(),
    latticeRegister: m.latticeRegister(m.unionLattice()),
  }

  const schema = {
    ...Object.fromEntries(Object.entries(types).map(([name, type]) => [`eventual ${name}`, m.eventual(type)])),
    'causal text': m.causal(types.text),
    'causal orMap': m.causal(types.orMap),
    'causal addWinsSet': m.causal(types.addWinsSet),
    'causal list': m.causal(types.list),
    'session lwwMap': m.session(types.lwwMap),
    'bounded lwwRegister': m.bounded(m.lwwRegister(5), { staleness: '5s' }),
    'quorum register': m.quorum(m.register('')),
    'quorum pnCounter': m.quorum(types.pnCounter),
    'strong register': m.strong(m.register(10)),
    'strong lwwMap': m.strong(types.lwwMap),
  } as Schema

  return { todoFields, types, schema }
}

export const { todoFields, types, schema } = declared(m)
export const schemaOf = (release: Library): Schema => declared(release).schema

/** Returns the schema with other fields in its records, one field more, and without the removed ones. */
export function changedSchema(fields: Record<string, m.AnyCausalCrdt>, removed: readonly string[] = []): m.Schema {
  const record = m.struct(fields)
  const changed = {
    ...schema,
    'eventual struct': m.eventual(record),
    'eventual orMap': m.eventual(m.orMap(record)),
    'eventual listOfStructs': m.eventual(m.list(record)),
    'causal orMap': m.causal(m.orMap(record)),
    added: m.eventual(m.pnCounter()),
  }
  return Object.fromEntries(Object.entries(changed).filter(([name]) => !removed.includes(name))) as m.Schema
}
