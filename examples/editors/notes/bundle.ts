// Bundles a page for the browser. An application would use its own bundler.

import { build } from 'esbuild'

/** Returns the script and the style sheet of a program, whose imports start at the project's root. */
export async function bundle(program: string): Promise<{ js: string; css: string }> {
  const { outputFiles } = await build({
    stdin: { contents: program, resolveDir: '.' },
    bundle: true,
    ignoreAnnotations: true,
    format: 'esm',
    target: 'es2022',
    tsconfig: 'tsconfig.json',
    loader: { '.ttf': 'dataurl', '.svg': 'dataurl' },
    outfile: 'page.js',
    write: false,
  })
  const file = (ending: string) => outputFiles.find(({ path }) => path.endsWith(ending))?.text ?? ''
  return { js: file('.js'), css: file('.css') }
}
