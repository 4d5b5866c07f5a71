// A mailbox on several servers: messages arrive at one server, and are read and filed at another.

import { enableWinsFlag, eventual, lwwRegister, orMap, struct } from 'meldkit'
import type { Store } from 'meldkit/store'
import { becomes } from './crowd'

const Letter = struct({ subject: lwwRegister(''), folder: lwwRegister('inbox'), isRead: enableWinsFlag() })
export const schema = { letters: eventual(orMap(Letter, { onConflict: 'delete' })) }
export type Mailbox = Store<typeof schema>

export const deliver = (mailbox: Mailbox, id: string, subject: string) =>
  mailbox.letters.change(letters => letters.at(id).subject.set(subject))

export const file = (mailbox: Mailbox, id: string, folder: string) =>
  mailbox.letters.change(letters => {
    letters.at(id).folder.set(folder)
    letters.at(id).isRead.enable()
  })

/** Every server receives messages, and the next server files them. Returns the problems found. */
export async function crowd(mailboxes: readonly Mailbox[], letters: number): Promise<readonly string[]> {
  for (let number = 0; number < letters; number++)
    for (const [at, mailbox] of mailboxes.entries()) deliver(mailbox, `${at}/${number}`, `letter ${number}`)
  const filed = mailboxes.map((mailbox, at) => {
    const from = (at + 1) % mailboxes.length
    return becomes(() => {
      for (const [id, { folder }] of mailbox.letters.value)
        if (id.startsWith(`${from}/`) && folder === 'inbox') file(mailbox, id, `archive ${at}`)
      return [...mailbox.letters.value.keys()].filter(id => id.startsWith(`${from}/`)).length === letters
    })
  })
  if ((await Promise.all(filed)).includes(false)) return ['letters did not arrive']
  const isFiled = ({ letters: { value } }: Mailbox) =>
    value.size === letters * mailboxes.length &&
    [...value.values()].every(({ folder, isRead, subject }) => folder !== 'inbox' && isRead && subject !== '')
  return (await becomes(() => mailboxes.every(isFiled))) ? [] : ['letters are lost, or in the inbox again']
}
