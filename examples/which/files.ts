// Files and folders that several users edit offline. File contents are stored elsewhere, by hash.

import { causal, lwwRegister, mvRegister, struct, tree } from 'meldkit'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'

const hub = inProcessHub()

const members = ['ann', 'bob']
const File = struct({ name: lwwRegister(''), hash: mvRegister<string>() })
const openFor = (replica: string) =>
  open({ files: causal(tree(File)) }, { replica, members, peers: [hub.transport(replica)] })
const [ann, bob] = [await openFor('ann'), await openFor('bob')]

let plan = ''
const made = ann.files.change(files => {
  plan = files.create(null)
  files.at(plan).name.set('plan.txt')
})
await made.reached('all')

hub.cut('ann', 'bob')
const edits = [ann, bob].map(({ files }, at) => files.change(edit => edit.at(plan).hash.set(`hash-${at}`)))
hub.heal('ann', 'bob')
await Promise.all(edits.map(edit => edit.reached('all')))

// Both edits are kept, so the user can choose one.
const versions = [...(ann.files.value.get(plan)?.value.hash ?? [])].sort() // => ['hash-0', 'hash-1']

await Promise.all([ann.close(), bob.close()])
void versions
