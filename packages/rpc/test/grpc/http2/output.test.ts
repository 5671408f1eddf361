import { expect, test } from "bun:test"
import { once } from "node:events"
import { type AddressInfo, connect, createServer } from "node:net"
import { FrameReader } from "../../../src/grpc/http2/FrameReader.ts"
import { Frame } from "../../../src/grpc/http2/frames.ts"
import { Output } from "../../../src/grpc/http2/Output.ts"

test("frames that wait in a full socket are not overwritten by later ones", async () => {
  const server = createServer().listen(0, "127.0.0.1")
  await once(server, "listening")
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1")
  const [[peer]] = await Promise.all([once(server, "connection"), once(socket, "connect")])
  const payloadOf = (n: number) => Buffer.alloc(9_000 + n, n)
  const frames = 3_000
  const output = new Output(socket)
  for (let n = 0; n < frames; n++) {
    output.head(payloadOf(n).length, Frame.data, 0, n)
    output.bytes(payloadOf(n))
    output.flush()
  }
  expect(output.congested).toBe(true)
  socket.end()
  let right = 0
  const reader = new FrameReader((_type, _flags, n, payload) => {
    if (n === right && payload.equals(payloadOf(n))) right++
    return true
  }, "client")
  for await (const chunk of peer) reader.read(chunk)
  server.close()
  expect(right).toBe(frames)
})
