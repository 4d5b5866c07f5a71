// Builds the package before it is packed: npm and pnpm run this as `prepare` and `prepack`, for a tarball as for a git
// URL.
//
// They run `prepare` also after `npm ci` in a checkout, which must not take longer for it: only when npm packs the
// folder does it say in `npm_package_resolved` which one. Some run both scripts, or the first one twice; the second
// time there is nothing to build.

import { ensureBuilt } from './build.mjs'

const { npm_lifecycle_event, npm_package_resolved } = process.env
const isPacked = npm_lifecycle_event === 'prepack' || npm_package_resolved !== undefined
if (isPacked) await ensureBuilt()
