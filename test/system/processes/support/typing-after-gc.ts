// Types until the code is compiled, and then collects all garbage. With `mutant`, classes keep no blank instance.

const { assign } = Object
if (process.argv[2] === 'mutant')
  Object.assign = (target: object, ...sources: object[]) =>
    sources.some(source => 'blank' in source) ? target : assign(target, ...sources)
const { change, replica, text } = await import('meldkit')

const Note = text()
let note = replica(Note, 'ann')

function type(count: number): void {
  for (let i = 0; i < count; i++) note = change(Note, note, edit => edit.insert(edit.length, 'x'))[0]
}

type(30_000)
console.log('collecting')
for (let i = 0; i < 5; i++) globalThis.gc?.()
console.log('collected')
type(1)

export {}
