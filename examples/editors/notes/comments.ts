// The comments on `page`, by id.

// #region field
import { causal, lwwMap } from 'meldkit'
import type { Anchor } from 'meldkit/edit'

export type Comment = { readonly anchor: Anchor; readonly by: string; readonly text: string }

export const comments = causal(lwwMap<Comment>())
// #endregion
