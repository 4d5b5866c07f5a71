// Compiles components with each framework's own compiler. esbuild then bundles them with the framework, because Node
// alone would load the server builds of Svelte and Solid.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { build, type Plugin } from 'esbuild'
import { bindTextarea } from 'meldkit/editor/textarea'
import type { WithStatus } from 'meldkit/react'

export type Side = 'browser' | 'server'

const root = process.cwd()
// Bypasses Vite, which would transform the compilers first.
const load = createRequire(join(root, 'package.json'))

function compile(path: string, side: Side): string {
  const source = readFileSync(path, 'utf8')
  const isServer = side === 'server'
  if (path.endsWith('.svelte')) {
    const options = { filename: path, generate: isServer ? 'server' : 'client', runes: true } as const
    const { js, warnings } = (load('svelte/compiler') as typeof import('svelte/compiler')).compile(source, options)
    if (warnings.length > 0) throw new Error(warnings.join('\n'))
    return js.code
  }
  if (path.endsWith('.vue')) {
    const { parse, compileScript } = load('vue/compiler-sfc') as typeof import('vue/compiler-sfc')
    const options = { id: 'shop', inlineTemplate: true, templateOptions: { ssr: isServer } }
    return compileScript(parse(source).descriptor, options).content
  }
  const { transform } = load('@solidjs/compiler') as typeof import('@solidjs/compiler')
  return transform(source, { filename: path, generate: isServer ? 'ssr' : 'dom' }).code
}

/**
 * Bundles `contents` as a module of examples/frameworks/. Returns a function that runs it with `shop` in place of
 * `./shop`.
 */
export async function bundle<Exports>(
  contents: string,
  side: Side,
  alias: Record<string, string> = {},
): Promise<(shop?: unknown) => Exports> {
  const compilers: Plugin = {
    name: 'compilers',
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /^(\.\/shop|meldkit\/editor\/textarea)$/ }, () => ({ external: true }))
      onLoad({ filter: /\.(vue|svelte|tsx)$/ }, ({ path }) => ({ contents: compile(path, side), loader: 'ts' }))
    },
  }
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: join(root, 'examples/frameworks') },
    tsconfig: join(root, 'tsconfig.json'),
    bundle: true,
    write: false,
    format: 'cjs',
    platform: side === 'server' ? 'node' : 'browser',
    conditions: ['development'],
    define: {
      __VUE_OPTIONS_API__: 'false',
      __VUE_PROD_DEVTOOLS__: 'false',
      __VUE_PROD_HYDRATION_MISMATCH_DETAILS__: 'false',
    },
    external: side === 'server' ? ['vue', 'vue/*'] : [],
    alias,
    plugins: [compilers],
    logLevel: 'silent',
  })
  const run = new Function('module', 'require', outputFiles[0]?.text ?? '')
  return shop => {
    const module = { exports: {} as Exports }
    run(module, (id: string) => (id === './shop' ? { shop } : id.startsWith('meldkit') ? { bindTextarea } : load(id)))
    return module.exports
  }
}

type Subscribe = (...args: never[]) => () => void

/** Returns a view of a store that counts the open subscriptions to its status and to the named fields. */
export function counting<S extends WithStatus>(
  store: S,
  fields: readonly (keyof S)[],
): { store: S; count: () => number } {
  let count = 0
  const counted = (subscribe: Subscribe) => ({
    value(...args: never[]) {
      const unsubscribe = subscribe(...args)
      count++
      return () => {
        count--
        unsubscribe()
      }
    },
  })
  const handles = fields.map(name => {
    const handle = store[name] as { subscribe: Subscribe }
    return [name, { value: Object.create(handle, { subscribe: counted(handle.subscribe) }) }]
  })
  const properties = { ...Object.fromEntries(handles), subscribeStatus: counted(store.subscribeStatus) }
  return { store: Object.create(store, properties), count: () => count }
}
