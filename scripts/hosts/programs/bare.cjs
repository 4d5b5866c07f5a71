// Runs the stories with only the built-ins of ES2022, and with the throwing stubs of the Edge runtime of Next.js.

for (const prototype of [Array.prototype, Object.getPrototypeOf(Uint8Array.prototype)])
  for (const name of ['findLast', 'findLastIndex', 'toReversed', 'toSorted', 'toSpliced', 'with'])
    delete prototype[name]
for (const name of ['isWellFormed', 'toWellFormed']) delete String.prototype[name]
for (const name of ['TextEncoder', 'TextDecoder', 'structuredClone', 'WeakRef']) delete globalThis[name]
for (const name of ['setImmediate', 'clearImmediate', 'MessageChannel', 'BroadcastChannel'])
  globalThis[name] = () => {
    throw new Error(`${name} is not supported here.`)
  }

async function main() {
  // Node would report success if a story waited for nothing.
  process.exitCode = 1
  for (const story of Object.values(require('./stories.cjs'))) await story()
  process.exitCode = 0
}

main()
