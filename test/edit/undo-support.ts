// Stores for the tests of undo histories, in virtual time.

import { addWinsSet, causal, eventual, lwwRegister, pnCounter, type Schema, text } from 'meldkit'
import { type MemoryStorage, memoryStorage } from 'meldkit/storage/memory'
import { open, type RecordChange, type StorageSession, type Store, type StoreOptions } from 'meldkit/store'
import { expect } from 'vitest'
import { fieldOf } from '../../src/edit/field'
import { undoStackOf } from '../../src/edit/undo-stack'
import type { PageEvents } from '../../src/runtime/platform'
import { preload } from '../support/lazy-code'
import { inVirtualTime, type VirtualTime } from '../support/virtual-time'

export const Shop = {
  notes: causal(text()),
  cart: eventual(addWinsSet<string>()),
  likes: eventual(pnCounter()),
  title: eventual(lwwRegister('')),
}

export interface World extends VirtualTime {
  readonly open: <S extends Schema = typeof Shop>(options?: StoreOptions, schema?: S) => Promise<Store<S>>
}

/** Wraps the body of a test. Afterwards it checks that no store reported an error. */
export const inWorld = <Args extends unknown[]>(body: (world: World, ...args: Args) => Promise<void>) =>
  inVirtualTime<Args>(async (time, ...args) => {
    await preload()
    const errors: unknown[] = []
    const usual = { clock: time.clock, onError: (error: unknown) => void errors.push(error) }
    await body(
      { ...time, open: (options, schema) => open((schema ?? Shop) as never, { ...usual, ...options }) as never },
      ...args,
    )
    expect(errors).toEqual([])
  })

/** Returns the history that an editor on this handle uses. */
export const stackOf = (handle: { readonly subscribe: object }) => undoStackOf(fieldOf('test', handle))

export const append = ({ notes }: Pick<Store<typeof Shop>, 'notes'>, added: string) =>
  notes.change(edit => edit.insert(notes.value.length, added))

export const undoRecords = (storage: MemoryStorage) => [...storage.records()].filter(([key]) => key.startsWith('undo/'))

export async function storageWith(changes: readonly RecordChange[]): Promise<MemoryStorage> {
  const storage = memoryStorage()
  await ((await storage.open()) as StorageSession).write(changes)
  storage.crash()
  return storage
}

/** A page whose events the test sends. */
export function fakePage(): PageEvents & { readonly send: (event: 'hide' | 'show') => void } {
  const listeners = new Set<Parameters<PageEvents['subscribe']>[0]>()
  return {
    subscribe(listener) {
      listeners.add(listener)
      return () => void listeners.delete(listener)
    },
    send: event => listeners.forEach(listener => void listener(event)),
  }
}
