// The code of docs/webrtc.md. test/system/webrtc/ runs these transports in Chromium.

import { causal, presence, text, weak } from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'

const schema = { notes: causal(text()), pointers: weak(presence<{ x: number; y: number }>()) }

// #region call
import { webRtc } from 'meldkit/transport/webrtc'

export function openNotes(connection: RTCPeerConnection) {
  return open(schema, { peers: [webRtc(connection)] })
}
// #endregion

const call = webRtc()
const notes = await open(schema, { peers: [call] })

export const onJoin = (connection: RTCPeerConnection, user: string) => call.add(connection, { user })

notes.status().peers // => {}
await notes.close()

// #region server
import { datagramServer } from 'meldkit/transport/webrtc'
import nodeDataChannel from 'node-datachannel'

export function serve() {
  return rooms(schema, { port: 8080, datagrams: datagramServer(nodeDataChannel, { port: 8080 }) })
}

// #endregion

// #region client
import { webSocketWithDatagrams } from 'meldkit/transport/webrtc'

export async function join() {
  const store = await open(schema, { peers: [webSocketWithDatagrams('wss://game.example/arena')] })
  store.subscribeStatus(({ peers }) => console.log(peers.server?.usesDatagrams ? 'UDP' : 'WebSocket'))
  return store
}
// #endregion
