#!/usr/bin/env node
// Playwright starts this program in place of Firefox. It starts Firefox, and relays the WebDriver BiDi messages between
// the two. Playwright sets up features that Firefox ESR lacks, and gives up if one is missing. The tests need none of
// them.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { WebSocket, WebSocketServer } from 'ws'
import { firefox } from './firefox.mjs'

/** The commands that Firefox may lack. Any other unknown command is still an error. */
const optional = [
  'browser.setDownloadBehavior',
  'emulation.setLocaleOverride',
  'emulation.setMediaFeaturesOverride',
  'emulation.setScreenOrientationOverride',
  'emulation.setScreenSettingsOverride',
  'network.addDataCollector',
]

const child = spawn(firefox, process.argv.slice(2), { stdio: ['ignore', 'inherit', 'pipe'] })
child.on('exit', code => process.exit(code ?? 1))

for await (const line of createInterface(child.stderr)) {
  const [, address] = line.match(/^WebDriver BiDi listening on (.+)/) ?? []
  console.error(address ? `WebDriver BiDi listening on ${await relayTo(address)}` : line)
}

/** Returns the address of the relay. */
async function relayTo(address) {
  const browser = new WebSocket(`${address}/session`)
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 })
  await Promise.all([once(browser, 'open'), once(server, 'listening')])
  server.once('connection', playwright => {
    server.close()
    playwright.on('message', data => {
      const command = JSON.parse(data)
      // A window for each page would cost a second of processor time.
      if (command.method === 'browsingContext.create') command.params.type = 'tab'
      // So would the events for each of the hundreds of modules that a test loads.
      if (command.method === 'session.subscribe')
        command.params.events = command.params.events.filter(name => name !== 'network')
      browser.send(JSON.stringify(command))
    })
    browser.on('close', () => playwright.close())
    playwright.on('close', () => child.kill())
    browser.on('message', data => {
      const { id, error, message } = JSON.parse(data)
      const isIgnored = error === 'unknown command' && optional.includes(message)
      playwright.send(isIgnored ? JSON.stringify({ id, type: 'success', result: {} }) : `${data}`)
    })
  })
  return `ws://127.0.0.1:${server.address().port}`
}
