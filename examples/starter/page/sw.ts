// The service worker keeps the application's files. Meldkit keeps its data, in IndexedDB.
import { type PrecacheEntry, Serwist } from 'serwist'

declare const self: { __SW_MANIFEST: PrecacheEntry[] }

new Serwist({
  precacheEntries: self.__SW_MANIFEST,
  precacheOptions: { navigateFallback: '/index.html' },
  clientsClaim: true, // also serves the page of the first visit
}).addEventListeners()
