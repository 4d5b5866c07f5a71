// Finds Chromium for the tests: CHROMIUM_PATH, or the first of its usual names that is installed.

import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'

/** Returns the path of the first of these programs that is installed. */
export const installed = names =>
  names
    .flatMap(name => (process.env.PATH ?? '').split(delimiter).map(folder => join(folder, name)))
    .find(path => existsSync(path))

export const chromium =
  process.env.CHROMIUM_PATH ?? installed(['chromium', 'chromium-browser', 'google-chrome-stable', 'google-chrome'])

/**
 * Each window would load two pages for its address bar, which nobody sees and which cost a second of processor time.
 */
const addressBar = ['WebUIOmniboxPopup', 'WebUIOmniboxAimPopup']

/** The features that Playwright disables. Chromium reads only the last `--disable-features`, so ours repeats them. */
const ofPlaywright = [
  ...['AimEnabled', 'AvoidCorsURLLoaderRestartOnRedirect', 'AvoidUnnecessaryBeforeUnloadCheckSync'],
  ...['DestroyProfileOnBrowserClose', 'HttpsFirstBalancedModeAutoEnable', 'HttpsUpgrades', 'LensOverlay'],
  ...['MediaRouter', 'NetworkTimeServiceQuerying', 'OptimizationHints', 'PaintHolding', 'PreconnectToSearch'],
  ...['TcpPortRandomizationWin', 'ThirdPartyStoragePartitioning'],
]

/** Returns the options of Playwright's `launch`, with more arguments for the browser. */
export const launchOptions = (...more) => ({
  executablePath: chromium,
  args: ['--no-sandbox', '--disable-gpu', `--disable-features=${[...addressBar, ...ofPlaywright]}`, ...more],
})
