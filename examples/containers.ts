// The first code of docs/containers.md. The recipes are in containers/.

// #region copy
import { change, fromJson, replica, text, toJson, view } from 'meldkit'

const Note = text()
const [note] = change(Note, replica(Note, 'alice'), edit => edit.insert(0, 'tea'))

const saved = JSON.stringify(toJson(Note, note))
const loaded = replica(Note, crypto.randomUUID(), fromJson(Note, JSON.parse(saved)))
view(Note, loaded) // => 'tea'
// #endregion

view(Note, change(Note, structuredClone(note), edit => edit.insert(3, 'pot'))[0]) // => 'teapot'
