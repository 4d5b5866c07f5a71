// The script of a page, as its server sends it.

import { build } from 'esbuild'
import { root } from '../../../support/source'

/** Bundles a program of this project for a browser. */
export async function pageScript(path: string): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [`${root}${path}`],
    bundle: true,
    format: 'esm',
    target: 'es2022',
    tsconfig: `${root}tsconfig.json`,
    write: false,
  })
  return outputFiles[0]!.text
}
