import { serwist } from '@serwist/vite'
import react from '@vitejs/plugin-react'
import { defineConfig } from 'vite'

// Development has its own port, because the service worker of a build would answer instead.
const { PORT = '8080', DEV_PORT = '5173' } = process.env

export default defineConfig({
  root: 'page',
  build: {
    outDir: '../build',
    emptyOutDir: true,
    rolldownOptions: { output: { codeSplitting: { groups: [{ name: 'react', test: /node_modules.react/ }] } } },
  },
  server: {
    host: '127.0.0.1',
    port: Number(DEV_PORT),
    proxy: { '^/(sign-in$|lists/|events/)': { target: `http://127.0.0.1:${PORT}`, ws: true } },
    fs: { allow: ['.', '../schema.ts', '../node_modules'] }, // never serve the database
  },
  plugins: [
    react(),
    // Meldkit loads some code on first use, which may be offline. So the service worker caches every file.
    serwist({
      swSrc: 'sw.ts',
      swDest: 'sw.js',
      globDirectory: 'build',
      globPatterns: ['**/*'],
      rollupFormat: 'iife',
    }),
  ],
})
