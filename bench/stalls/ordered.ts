import { afterOffline, serveRuled } from './ruled-room'
import type { Scenario } from './scenario'

export const ordered: Scenario = {
  name: 'ordered',
  title: size => `Upload of ${size} changes, one by one`,
  about: '**One by one.** The rule reads the map that it guards, so the server checks each change alone.',
  size: 3000,
  serve: () => serveRuled(true),
  connect: (url, size) =>
    afterOffline(url, size, ({ notes }) => {
      for (let at = 0; at < size; at++) notes.change(edit => edit.set(`note ${at}`, `text ${at}`))
    }),
}
