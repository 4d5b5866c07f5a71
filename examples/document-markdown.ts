// The code of docs/editors/markdown.md.

// #region file
import { causal, richDocument } from 'meldkit'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { open } from 'meldkit/store'

const store = await open({ page: causal(richDocument()) })
const file = `---
title: Trip
---

> [!WARNING]
> The ice carries $4 h^2$ kg.[^ice]

[^ice]: See https://example.com/~ann/ice
`
setMarkdown(store.page, file)
getMarkdown(store.page) === file // => true
// #endregion

await store.close()
