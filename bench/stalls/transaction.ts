import { afterOffline, serveRuled } from './ruled-room'
import type { Scenario } from './scenario'

export const transaction: Scenario = {
  name: 'transaction',
  title: size => `One transaction of ${size} rows`,
  about: '**One transaction.** The same rows are one change, which is accepted as a whole.',
  size: 3000,
  serve: () => serveRuled(),
  connect: (url, size) =>
    afterOffline(url, size, ({ notes }) => {
      notes.change(edit => {
        for (let at = 0; at < size; at++) edit.set(`note ${at}`, `text ${at}`)
      })
    }),
}
