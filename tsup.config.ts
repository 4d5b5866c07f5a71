import { defineConfig } from 'tsup'
import { command, distName, mapEntries } from './scripts/entries.mjs'

// The code of the package, once, as ES modules that share chunks: with a copy for each entry point, errors and caches of one would be
// strangers to the others. No source maps: names and lines are kept, so that a stack trace can be read without. What else is published
// is added by scripts/build.mjs, which runs this.
export default defineConfig({
  // Nobody imports the command, but it shares the code of the library.
  entry: { ...mapEntries((name, source) => [distName(name), source]), cli: command },
  tsconfig: 'tsconfig.build.json',
  format: 'esm',
  target: 'es2022',
  splitting: true,
  silent: true,
  esbuildOptions(options) {
    options.chunkNames = 'shared/[hash]'
  },
})
