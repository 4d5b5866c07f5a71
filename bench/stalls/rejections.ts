import { afterOffline, serveRuled } from './ruled-room'
import type { Scenario } from './scenario'

export const rejections: Scenario = {
  name: 'rejections',
  title: size => `Upload of ${size} changes, with rejections`,
  about: '**With rejections.** The rule forbids every tenth change of the upload.',
  size: 3000,
  serve: () => serveRuled(),
  connect: (url, size) =>
    afterOffline(url, size - Math.ceil(size / 10), ({ notes }) => {
      for (let at = 0; at < size; at++)
        notes.change(edit => edit.set(`note ${at}`, at % 10 === 0 ? 'forbidden' : `text ${at}`))
    }),
}
