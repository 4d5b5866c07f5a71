import { playwright } from '@vitest/browser-playwright'
import { defineConfig } from 'vitest/config'
import { launchOptions } from './scripts/chromium.mjs'
import { firefox, firefoxOptions } from './scripts/firefox.mjs'
import { shareOf } from './scripts/turns.mjs'
import { alias } from './vitest.config.ts'

// Tests that need a browser: IndexedDB, Web Locks and channels between tabs. Run `npm test -- --browser`.
export default defineConfig({
  resolve: { alias },
  // Found only while the tests run, they would make the browser load its page again.
  optimizeDeps: { include: ['react', 'react/jsx-dev-runtime', 'react-dom/client'] },
  test: {
    include: ['test/system/browser/**/*.test.ts'],
    setupFiles: [],
    testTimeout: 30_000,
    browser: {
      enabled: true,
      headless: true,
      screenshotFailures: false,
      provider: playwright({
        launchOptions: launchOptions(
          '--disable-quic',
          '--no-first-run',
          '--disable-background-networking',
          '--disable-component-update',
          '--disable-sync',
        ),
      }),
      // Firefox resolves no names.
      api: { host: '127.0.0.1' },
      instances: [
        { browser: 'chromium' },
        ...(firefox && shareOf('further browsers', ['Firefox']).length > 0
          ? [{ browser: 'firefox' as const, provider: playwright({ launchOptions: firefoxOptions() }) }]
          : []),
      ],
    },
  },
})
