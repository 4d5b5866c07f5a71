import { defineConfig } from 'tsup'

// Compiles the code of the package into one ES module, which scripts/build/link.mjs splits into the files of dist/.
// `npm run build` supplies the entry. No source maps: names and lines are kept, so that a stack trace can be read
// without.
export default defineConfig({
  tsconfig: 'tsconfig.build.json',
  format: 'esm',
  target: 'es2022',
  // Not every minifier shortens the long form.
  define: { 'Number.POSITIVE_INFINITY': 'Infinity' },
  splitting: false,
  removeNodeProtocol: false,
  silent: true,
})
