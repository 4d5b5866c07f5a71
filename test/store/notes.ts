// A schema whose edits show whether they were applied exactly once.

import { addWinsSet, causal, eventual, gCounter, text } from 'meldkit'
import type { Store } from 'meldkit/store'

export const schema = { notes: eventual(addWinsSet<string>()), count: eventual(gCounter()), letters: causal(text()) }
export type Tab = Store<typeof schema>

/** The counter and the text show an edit that is applied twice. */
export const edit = (tab: Tab, note: string) => [
  tab.notes.change(notes => notes.add(note)),
  tab.count.change(count => count.increment()),
  tab.letters.change(letters => letters.insert(0, 'x')),
]

export function notesIn({ notes, count, letters }: Tab): string {
  const isOnce = count.value === notes.value.size && letters.value.length === notes.value.size
  return isOnce ? [...notes.value].sort().join(' ') : `${[...notes.value]}, ${count.value} and ${letters.value}`
}
