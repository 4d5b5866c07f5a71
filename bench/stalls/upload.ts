import { afterOffline, serveRuled } from './ruled-room'
import type { Scenario } from './scenario'

export const upload: Scenario = {
  name: 'upload',
  title: size => `Upload of ${size} changes`,
  about: '**Upload.** An offline client adds one row per change, and reconnects. A write rule takes 1 ms per row.',
  size: 3000,
  serve: () => serveRuled(),
  connect: (url, size) =>
    afterOffline(url, size, ({ notes }) => {
      for (let at = 0; at < size; at++) notes.change(edit => edit.set(`note ${at}`, `text ${at}`))
    }),
}
