// Fields that start with content.

// #region start
import { causal, eventual, lwwRegister, orMap, struct, text, withInitial } from 'meldkit'
import { open } from 'meldkit/store'

const Item = struct({ title: lwwRegister(''), done: lwwRegister(false) })
const schema = {
  note: causal(withInitial(text(), 'Agenda: ')),
  items: eventual(withInitial(orMap(Item, { onConflict: 'keep' }), { first: { title: 'Invite the team' } })),
}

const [ann, bob] = [await open(schema), await open(schema)]
ann.note.value // => 'Agenda: '
ann.note.change(note => note.insert(8, 'budget'))
bob.note.change(note => note.insert(0, '# '))
bob.items.change(items => items.delete('first'))
ann.import(bob.export()) // in place of a network
ann.note.value // => '# Agenda: budget'
ann.items.value.size // => 0
// #endregion

await Promise.all([ann.close(), bob.close()])
