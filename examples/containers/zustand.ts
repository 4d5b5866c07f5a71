// The zustand recipe of docs/containers.md. Tested in test/replica/containers.test.ts.

// #region store
import { change, fromJson, merge, type Replica, replica, text, toJson, view } from 'meldkit'
import { createStore } from 'zustand'
import { createJSONStorage, persist, type StateStorage } from 'zustand/middleware'

export const Note = text()

interface NoteState {
  note: Replica<typeof Note>
  append(words: string): void
}

export const createNoteStore = (storage: StateStorage) =>
  createStore<NoteState>()(
    persist(
      (set, get) => ({
        note: replica(Note, crypto.randomUUID()), // a new writer id at each start
        append(words) {
          const [note] = change(Note, get().note, edit => edit.insert(edit.length, words))
          set({ note })
        },
      }),
      {
        name: 'note',
        storage: createJSONStorage(() => storage),
        partialize: ({ note }) => toJson(Note, note),
        merge: (saved, state) => (saved ? { ...state, note: merge(Note, state.note, fromJson(Note, saved)) } : state),
      },
    ),
  )

export const selectText = (state: NoteState) => view(Note, state.note)
// #endregion
