// Builds the package before it is packed. npm and pnpm run this as `prepare` and `prepack`, for tarballs and git URLs.
//
// `prepare` also runs after `npm ci` in a checkout, where a build would waste time. npm sets `npm_package_resolved`
// only when it packs the folder. If the script runs twice, the second run finds dist/ up to date.

import { ensureBuilt } from './build.mjs'

const { npm_lifecycle_event, npm_package_resolved } = process.env
const isPacked = npm_lifecycle_event === 'prepack' || npm_package_resolved !== undefined
if (isPacked) await ensureBuilt()
