/** nginx in front of room processes, configured as in docs/deployment.md. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ServerGroup, startGroup } from '../../scripts/servers/group'
import { freePorts } from '../../scripts/servers/ports'
import { program } from '../../scripts/servers/programs'

export function startNginx(servers: readonly string[], isRouted: boolean): Promise<ServerGroup> {
  return startGroup<ServerGroup>('nginx', async pen => {
    const [port] = await freePorts(1)
    const config = join(pen.folder, 'nginx.conf')
    writeFileSync(
      config,
      `daemon off;
      master_process off;
      pid nginx.pid;
      error_log stderr;
      events { worker_connections 8192; }
      http {
        access_log off;
        ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${name};`).join(' ')}
        upstream rooms {
          ${isRouted ? 'hash $uri' : 'random'};
          ${servers.map(address => `server ${address};`).join(' ')}
        }
        server {
          listen 127.0.0.1:${port};
          location /rooms/ {
            proxy_pass http://rooms;
            proxy_http_version 1.1;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection "upgrade";
            proxy_set_header Host $host;
          }
        }
      }`,
    )
    const node = pen.add({
      name: 'nginx',
      address: `127.0.0.1:${port}`,
      command: [program('nginx'), '-p', pen.folder, '-c', config],
      isReady: async pid => Number(readFileSync(join(pen.folder, 'nginx.pid'), 'utf8')) === pid,
    })
    return { nodes: [node] }
  })
}
