// The seeds of initial content. If one changes, two releases that edit a new document at once each add their own copy.

import { createHash } from 'node:crypto'
import { encode, openStruct } from 'meldkit'
import { expect, test } from 'vitest'
import { seeding } from '../../src/schema/initial/seeding'
import { templates } from '../schema/initial/support'

test('seeds keep their writers and bytes', () => {
  const type = openStruct(templates)
  const digest = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest('hex').slice(0, 16)
  expect(
    seeding.seeds(type).map(({ delta }) => `${delta.seen.ids} ${digest(encode(type, delta))}`),
  ).toMatchInlineSnapshot(`
    [
      "~initial-1c65zsx#1160412169596 236c679377e56fba",
      "~initial-1wmmqo4#370895472379 d28bc97cb3112a91",
      "~initial-uguvj2#3063402278514 eff8605d995f1254",
      "~initial-1d7yyro#1940164950858 b1564204f7a69f14",
      "~initial-69k5e2#1987204047542 493fc7c8d62f99fd",
      "~initial-cz6qbd#1614070823978 074cd53005e1e101",
      "~initial-cz6qbd#4129195754032 96c66ae3a5ffca35",
      "~initial-1s5bpyz#426179071027 db9334c82d3a2f41",
      "~initial-1qrtbdg#1413350456071 42f46955a190d0f9",
      "~initial-tg85mo#1122052628493 5e93198b8ed8065d",
      "~initial-q5m74b#2985830584460 4896963db73bcedd",
    ]
  `)
})
