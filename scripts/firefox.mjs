// Where Firefox is: FIREFOX_PATH, or the first of the usual names that is installed; undefined if none is.

import { resolve } from 'node:path'
import { installed } from './chromium.mjs'

export const firefox = process.env.FIREFOX_PATH ?? installed(['firefox-esr', 'firefox'])

/**
 * Playwright writes these into each new profile, after its own, which turn off updates, telemetry and safe browsing.
 */
const offline = {
  // No name is resolved, not even `localhost`. That also stops services that are not listed here.
  'network.dns.disabled': true,
  'network.trr.mode': 5,
  'network.proxy.type': 0,
  'network.captive-portal-service.enabled': false,
  'services.settings.server': 'data:,#remote-settings-dummy/v1',
  'app.normandy.enabled': false,
  'browser.region.network.url': '',
  'browser.safebrowsing.provider.mozilla.updateURL': '',
  'dom.push.connection.enabled': false,
  'extensions.systemAddon.update.enabled': false,
}

/** Spare processes, async stacks, animations and spell checks cost processor time, and tests reconnect often. */
const lean = {
  'browser.newtab.preload': false,
  'dom.ipc.processPrelaunch.enabled': false,
  'fission.autostart': false,
  'javascript.options.asyncstack': false,
  'layout.spellcheckDefault': 0,
  'ui.caretBlinkTime': 0,
  'ui.prefersReducedMotion': 1,
  'network.websocket.delay-failed-reconnects': false,
}

/** Returns the options of Playwright's `launch`, with more preferences. */
export const firefoxOptions = (preferences = {}) => ({
  channel: 'moz-firefox',
  executablePath: resolve('scripts/firefox-relay.mjs'),
  firefoxUserPrefs: { ...offline, ...lean, ...preferences },
  // A release build ignores `services.settings.server` without this.
  env: { ...process.env, MOZ_REMOTE_SETTINGS_DEVTOOLS: '1' },
})
