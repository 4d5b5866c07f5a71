/**
 * The code that a store loads only when an option or an event needs it. That of guarantees is listed in
 * `guarantees/runtimes.ts`.
 */

import { rowsCode } from '../guarantees/eventual/handle'
import { callsCode } from '../guarantees/runtimes'
import { transfersCode } from '../runtime/connections/framing'
import { lazy } from '../runtime/lazy'

const rejections = /* @__PURE__ */ lazy('rejected changes', () => import('../runtime/rejected-change'))

export const features = {
  // Loaded by `open`, with their option or fields
  engines: /* @__PURE__ */ lazy('engines', () => import('./engines')),
  observer: /* @__PURE__ */ lazy('observers', () => import('./observed')),
  rules: /* @__PURE__ */ lazy('authorize and canApply', () => import('./rules')),
  recovery: /* @__PURE__ */ lazy('members that lost data', () => import('../guarantees/recovery/part')),
  slices: /* @__PURE__ */ lazy('large storages', () => import('./sliced-load')),
  // Loaded by their store method
  rows: rowsCode,
  backup: /* @__PURE__ */ lazy('backups', () => import('../runtime/persistence/backup')),
  offer: /* @__PURE__ */ lazy('offer', () => import('../protocol/replicated/offer')),
  members: /* @__PURE__ */ lazy('members', () => import('../guarantees/membership/handle')),
  calls: callsCode,
  // Loaded when the node first handles an event that needs them
  translator: /* @__PURE__ */ lazy('other schema versions', () => import('./type-code')),
  ranges: /* @__PURE__ */ lazy('comparing large replicas', () => import('../protocol/sync/ranges/ranges')),
  fragments: /* @__PURE__ */ lazy('large transfers', () => import('../protocol/sync/fragments/fragments')),
  sending: /* @__PURE__ */ lazy('sending to peers', () => import('../protocol/sync/sending/sending')),
  peers: /* @__PURE__ */ lazy('syncing with peers', () => import('../protocol/replicated/peers')),
  epochs: /* @__PURE__ */ lazy('changes of members', () => import('../guarantees/membership/epochs')),
  serving: /* @__PURE__ */ lazy('serving other stores', () => import('../protocol/outbox/serving')),
  deciding: /* @__PURE__ */ lazy('deciding about changes', () =>
    rejections.load().then(() => rejections.get().loadDeciding()),
  ),
  rejections,
  sequenceRules: /* @__PURE__ */ lazy('rejected changes of sequences', () =>
    rejections.load().then(() => rejections.get().loadSequenceRules()),
  ),
  transfers: transfersCode,
  uploading: /* @__PURE__ */ lazy('long uploads', () => import('../protocol/outbox/client/uploading')),
  oldStorage: /* @__PURE__ */ lazy('storages of release 0.1', () => import('../protocol/old-storage/old-storage')),
} as const
