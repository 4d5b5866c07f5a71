// Preloaded by test workers and by the checks of .ci/run, to save processor time.
//
// V8 optimizes a function soon, on another thread. That pays while a core is idle, but here every core is busy. Most
// functions of a test or a compiler never earn back their optimization, so they wait until they have run eight times as
// long. So does WebAssembly, of which PGlite runs most only once. Later versions of Node have other flags.

if (process.versions.v8.startsWith('11.3.'))
  require('node:v8').setFlagsFromString('--interrupt-budget=540000 --wasm-tiering-budget=200000000')
