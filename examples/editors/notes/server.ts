// Syncs the notes, and serves a page for each examples/editors/<name>.ts. A page has an empty `#editor` to fill.

import { readdirSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { open, type Storage } from 'meldkit/store'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { bundle } from './bundle'
import { comments } from './comments'
import { schema } from './schema'

export const editors = readdirSync('examples/editors').flatMap(file => file.match(/^.+(?=\.tsx?$)/) ?? [])

const html = (name: string) => `<!doctype html>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Shared notes: ${name}</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="/${name}.css">
<nav>${editors.map(other => `<a href="/${other}" aria-current="${other === name}">${other}</a>`).join('')}</nav>
<main>
  <header><b>Shared notes</b><span id="status"></span></header>
  <div id="editor"></div>
</main>
<script type="module" src="/${name}.js"></script>
`

export async function serve(port: number, storage: Storage) {
  const programs = new Map(
    editors.map(name => [name, `import './examples/editors/${name}'; import './examples/editors/notes/style.css'`]),
  )
  const bundles: Record<string, ReturnType<typeof bundle>> = {}
  const http = createServer(async (request, response) => {
    const [, name = editors[0] ?? '', ending] = request.url?.match(/^\/([\w-]+)(?:\.(js|css))?/) ?? []
    const send = (type: string, body: string, status = 200) =>
      response.writeHead(status, { 'content-type': `text/${type}` }).end(body)
    const program = programs.get(name)
    if (!program) return send('plain', 'No such page.', 404)
    if (!ending) return send('html', html(name))
    bundles[name] ??= bundle(program)
    return bundles[name].then(
      ({ js, css }) => (ending === 'js' ? send('javascript', js) : send('css', css)),
      error => send('plain', String(error), 500),
    )
  })
  await new Promise<void>(resolve => http.listen(port, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}`
  const store = await open(
    { ...schema, comments },
    {
      replica: 'server',
      store: 'notes',
      storage,
      peers: [webSocketServer({ server: http, path: '/sync', allowedOrigins: [url] })],
    },
  )
  return {
    store,
    url,
    async close() {
      await store.close()
      http.closeAllConnections()
      await new Promise(resolve => http.close(resolve))
    },
  }
}
