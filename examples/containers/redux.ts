// The Redux Toolkit recipe of docs/containers.md. Tested in test/replica/containers.test.ts.

// #region store
import { configureStore, createSlice, original, type PayloadAction } from '@reduxjs/toolkit'
import { addWinsSet, change, type DeltaJson, fromJson, merge, type Replica, replica, struct, text, view } from 'meldkit'

export const Note = struct({ body: text(), tags: addWinsSet<string>() })

interface NoteState {
  replica: Replica<typeof Note>
}

export const noteSlice = createSlice({
  name: 'note',
  initialState: (): NoteState => ({ replica: replica(Note, crypto.randomUUID()) }),
  reducers: {
    appended(state, { payload }: PayloadAction<string>): NoteState {
      const [next] = change(Note, original(state).replica, ({ body }) => body.insert(body.length, payload))
      return { replica: next }
    },
    received(state, { payload }: PayloadAction<DeltaJson>): NoteState {
      return { replica: merge(Note, original(state).replica, fromJson(Note, payload)) }
    },
  },
  selectors: { selectNote: state => view(Note, state.replica) },
})

export const createAppStore = () =>
  configureStore({
    reducer: { note: noteSlice.reducer },
    middleware: defaults => defaults({ serializableCheck: { ignoredPaths: ['note.replica'] } }),
  })
// #endregion
