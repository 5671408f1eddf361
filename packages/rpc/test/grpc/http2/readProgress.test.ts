/** How a server tells a slow reader from one that has stopped. */
import { expect, test } from "bun:test"
import { once } from "node:events"
import { connect, createServer } from "node:net"
import { Frame } from "../../../src/grpc/http2/frames.ts"
import { Http2Stream } from "../../../src/grpc/http2/Http2Stream.ts"
import { Sender } from "../../../src/grpc/http2/Sender.ts"
import { kernelQueueOf } from "../../../src/grpc/kernelQueue.ts"
import { framesOf, Wire } from "../support/frames.ts"

test("streams without a window are judged by their connection until its data has arrived", () => {
  const written = []
  const sender = new Sender(Object.assign(new Wire(), { write: (bytes) => written.push(Buffer.from(bytes)) }), true)
  sender.widen(2 ** 24)
  const streams = Array.from({ length: 9 }, (_, i) => new Http2Stream(2 * i + 1, sender, { afterLocalEnd() {} }))
  for (const stream of streams) stream.send(new Uint8Array(5), new Uint8Array(2_000_000))
  const progress = () => [streams[0].progress, streams[8].progress]
  const seen = [progress()]
  sender.flush()
  const probes = framesOf(Buffer.concat(written)).filter(({ type }) => type === Frame.ping)
  expect(probes).toHaveLength(4)
  for (const { payload } of probes) {
    expect(streams[8].isBehindSocket).toBe(true)
    sender.onProbeAnswered(payload)
    seen.push(progress())
  }
  expect(new Set(seen.map(([first]) => first)).size).toBe(5)
  expect(new Set(seen.map(([, last]) => last)).size).toBe(5)
  expect(streams.filter((stream) => stream.isBehindSocket)).toEqual([])
})

test.if(process.platform === "linux")("the kernel's queue is that of the side that sends", async () => {
  const server = createServer().listen(0, "127.0.0.1")
  await once(server, "listening")
  const client = connect(server.address().port, "127.0.0.1").pause()
  const [[accepted]] = await Promise.all([once(server, "connection"), once(client, "connect")])
  try {
    accepted.write(new Uint8Array(32 * 1024 * 1024))
    expect(kernelQueueOf(accepted)).toBeGreaterThan(0)
    expect(kernelQueueOf(client)).toBe(0)
  } finally {
    accepted.destroy()
    client.destroy()
    server.close()
  }
})
