/** Names. */

import { eventual } from '../schema/fields/eventual'
import { StorageError } from '../store/adapter'
import type { Store } from '../store/store'
import { type AddWinsSetEdit, addWinsSet } from '../types/add-wins-set'
import { storageFailure } from './errors'
import type { Lent } from './server-stores'
import { ignore } from './waiting'

export const nameSetSchema = () => ({ names: eventual(addWinsSet<string>()) })
type Names = Store<ReturnType<typeof nameSetSchema>>['names']

/**
 * A set of names that a server keeps in an internal room, so that it works with every storage and across processes.
 *
 * `add` and `remove` resolve once the change is saved. With `isFresh`, a call first receives all that other processes
 * have saved.
 */
export interface NameSet {
  readonly all: (isFresh: boolean) => Promise<readonly string[]>
  readonly add: (name: string) => Promise<void>
  readonly remove: (name: string, isFresh: boolean) => Promise<void>
  readonly close: () => Promise<void>
}

const nameSaveMs = 15_000
/** A dummy name. Adding it forces a round trip, whose answer arrives after all earlier changes. */
const probe = ''

/** The room is opened on first use, and stays open. @param isShared true if other processes change it too. */
export function nameSet(room: string, lend: (room: string) => Promise<Lent>, isShared: boolean): NameSet {
  let opening: Promise<Lent> | undefined

  async function use(): Promise<Lent & { readonly names: Names }> {
    opening ??= lend(room)
    const mine = opening
    try {
      const lent = await mine
      if (!lent.opened.context.isClosed)
        return { ...lent, names: (lent.opened.store as unknown as { names: Names }).names }
      if (opening === mine) lent.release()
      throw new StorageError('closed', `rooms: ${room} was closed.`)
    } catch (error) {
      if (opening === mine) opening = undefined
      throw error
    }
  }

  async function change(recipe: (edit: AddWinsSetEdit<string>) => unknown): Promise<void> {
    const { names, save } = await use()
    const receipt = names.change(recipe)
    if (!isShared) save().catch(ignore)
    const outcome = await receipt.reached('majority', { deadline: nameSaveMs })
    if (outcome.kind !== 'ok') throw storageFailure(`rooms: ${room} cannot be saved. ${outcome.reason}`)
  }

  const refresh = async (isFresh: boolean): Promise<unknown> => isFresh && isShared && change(edit => edit.add(probe))

  return {
    async all(isFresh) {
      await refresh(isFresh)
      return [...(await use()).names.value].filter(name => name !== probe)
    },
    add: name => change(edit => edit.add(name)),
    async remove(name, isFresh) {
      await refresh(isFresh)
      await change(edit => edit.delete(name))
    },
    async close() {
      await (await opening?.catch(ignore))?.release()
    },
  }
}
