// Firefox for the tests of editors. WebDriver has no input method and no Edit menu, so scripts in the browser's own
// window provide them.

import { on } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { firefox as engine } from 'playwright'
import { firefoxOptions } from '../../../../scripts/firefox.mjs'

const debuggable = {
  'devtools.chrome.enabled': true,
  'devtools.debugger.remote-enabled': true,
  'devtools.debugger.prompt-connection': false,
}

/**
 * Returns a function that runs a script in Firefox's main process. Each packet of the debugging protocol is
 * `<bytes>:<JSON>`.
 */
async function debuggerAt(path: string) {
  const socket = connect(path).setEncoding('latin1')
  const chunks = on(socket, 'data')
  let buffer = ''
  /** Resolves to this field of the next packet that has it. */
  async function receive(field: string) {
    for (;;) {
      const start = buffer.indexOf(':') + 1
      const end = start + Number.parseInt(buffer, 10)
      if (start === 0 || buffer.length < end) {
        buffer += (await chunks.next()).value
        continue
      }
      const packet = JSON.parse(buffer.slice(start, end))
      buffer = buffer.slice(end)
      if (packet.error || packet.hasException) throw new Error(`Firefox: ${packet.message ?? packet.exceptionMessage}`)
      if (field in packet) return packet[field]
    }
  }
  function request(packet: object, field: string) {
    const json = JSON.stringify(packet)
    socket.write(`${Buffer.byteLength(json)}:${json}`)
    return receive(field)
  }
  await receive('applicationType')
  const { actor } = await request({ to: 'root', type: 'getProcess', id: 0 }, 'processDescriptor')
  const { consoleActor } = await request({ to: actor, type: 'getTarget' }, 'process')
  return (text: string) => request({ to: consoleActor, type: 'evaluateJSAsync', text, disableBreaks: true }, 'result')
}

export async function launchFirefox() {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-firefox-'))
  const path = join(folder, 'debugger')
  const browser = await engine.launch({ ...firefoxOptions(debuggable), args: [`--start-debugger-server=${path}`] })
  const run = await debuggerAt(path).finally(() => rmSync(folder, { recursive: true }))
  await run(`var ime = Cc['@mozilla.org/text-input-processor;1'].createInstance(Ci.nsITextInputProcessor)`)
  const inWindow = async (script: string): Promise<void> => {
    await run(`{ const win = Services.focus.activeWindow; ime.beginInputTransactionForTests(win); ${script} }`)
  }
  return {
    browser,
    burst: (keys: string) =>
      inWindow(`for (const key of ${JSON.stringify(keys)}) {
        const event = new win.KeyboardEvent('', { key, keyCode: key.toUpperCase().charCodeAt(0) })
        ime.keydown(event)
        ime.keyup(event)
      }`),
    compose: (text: string) =>
      inWindow(
        text === ''
          ? 'ime.cancelComposition()'
          : `ime.setPendingCompositionString(${JSON.stringify(text)})
            ime.appendClauseToPendingComposition(${text.length}, ime.ATTR_RAW_CLAUSE)
            ime.setCaretInPendingComposition(${text.length})
            ime.flushPendingComposition()`,
      ),
    commit: (text: string) =>
      inWindow(`const text = ${JSON.stringify(text)}
        if (ime.hasComposition) ime.commitCompositionWith(text)
        else win.windowUtils.sendContentCommandEvent('insertText', null, text)`),
    menu: (command: string) => inWindow(`win.goDoCommand('cmd_${command}')`),
  }
}
