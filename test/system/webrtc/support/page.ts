// The script of the test page. Playwright calls its functions.

import { open, type Store } from 'meldkit/store'
import { webRtc, webSocketWithDatagrams } from 'meldkit/transport/webrtc'
import { webSocket } from 'meldkit/transport/websocket'
import { schema } from './schema'

const page = {
  stores: {} as Record<string, Store<typeof schema>>,
  connection: undefined as unknown as RTCPeerConnection,
  async join(replica: string, url: string, hasDatagrams = true) {
    const transport = hasDatagrams ? webSocketWithDatagrams(url) : webSocket(url)
    page.stores[replica] = await open(schema, { replica, credentials: replica, peers: [transport] })
  },
  /** Starts a video call with a data channel of the application's own. */
  async startCall() {
    page.connection = new RTCPeerConnection()
    page.connection.createDataChannel('chat')
    const camera = await navigator.mediaDevices.getUserMedia({ video: { width: 160, height: 120, frameRate: 5 } })
    page.connection.addTrack(camera.getTracks()[0]!)
  },
  /** Takes the other peer's description, and returns the next own one with all candidates. */
  async negotiate(theirs?: RTCSessionDescriptionInit): Promise<RTCSessionDescriptionInit> {
    const { connection } = page
    if (theirs) await connection.setRemoteDescription(theirs)
    if (theirs?.type !== 'answer') await connection.setLocalDescription()
    while (!connection.localDescription!.sdp.includes('a=candidate')) await new Promise(done => setTimeout(done, 20))
    return connection.localDescription!.toJSON()
  },
  async openInCall(replica: string) {
    page.stores[replica] = await open(schema, { replica, peers: [webRtc(page.connection)] })
  },
  usesDatagrams: (name: string, peer: string) => page.stores[name]!.status().peers[peer]?.usesDatagrams === true,
  move: (name: string, at: number, padding = '') => page.stores[name]!.players.change(me => me.set({ at, padding })),
  position: (name: string, of: string) => page.stores[name]!.players.value.get(of)?.at,
}

export type TestPage = typeof page

Object.assign(globalThis, { page })
