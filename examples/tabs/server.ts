// The server: one more replica, which keeps its data in a folder. It also serves the page.

import { createServer } from 'node:http'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { open } from 'meldkit/store'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { schema, storeName } from './schema'

/** Serves the page and syncs with it; `script` is the code of the page. */
export async function serve(port: number, folder: string, script: string) {
  const http = createServer((request, response) => {
    const isScript = request.url === '/page.js'
    response.setHeader('content-type', isScript ? 'text/javascript' : 'text/html')
    response.end(isScript ? script : html)
  })
  await new Promise<void>(resolve => http.listen(port, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(http.address() as { readonly port: number }).port}`
  // #region server
  const store = await open(schema, {
    replica: 'server',
    store: storeName,
    storage: classicLevelStorage(folder),
    peers: [webSocketServer({ server: http, path: '/sync', allowedOrigins: [url] })],
  })
  // #endregion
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

const html = `<!doctype html>
<meta charset="utf-8">
<title>Meldkit: two tabs and a server</title>
<form><input autofocus placeholder="A thing to do"></form>
<ul id="todos"></ul>
<textarea rows="6" cols="40" placeholder="Shared notes"></textarea>
<p id="status"></p>
<script type="module" src="/page.js"></script>
`
