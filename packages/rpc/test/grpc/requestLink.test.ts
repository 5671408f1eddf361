/** The link's client side against a server that this test plays by hand, frame by frame. */
import { afterEach, describe, expect, spyOn, test } from "bun:test"
import { connect, createServer, type Socket } from "node:net"
import { services } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import type { GrpcError } from "../../src/grpc/GrpcStatus.ts"
import { FrameReader } from "../../src/grpc/http2/FrameReader.ts"
import { Flag, Frame, Setting } from "../../src/grpc/http2/frames.ts"
import { headerBlock } from "../../src/grpc/http2/headerBlock.ts"
import { connectTimeoutMs } from "../../src/grpc/names/Dialer.ts"
import { connectTcp, openRequestLink, type RequestLinkOptions } from "../../src/grpc/RequestLink.ts"
import { makeTls, Security } from "../../src/grpc/tls/Tls.ts"

const { Raft } = services.Tikv.methods

interface Received {
  readonly type: number
  readonly flags: number
  readonly payload: Buffer
}

const closers: Array<() => void> = []
afterEach(() => {
  for (const close of closers.splice(0)) close()
})

const frame = (type: number, flags: number, streamId: number, payload: Uint8Array = Buffer.alloc(0)): Buffer => {
  const head = Buffer.alloc(9)
  head.writeUIntBE(payload.length, 0, 3)
  head[3] = type
  head[4] = flags
  head.writeUInt32BE(streamId, 5)
  return Buffer.concat([head, payload])
}
const uint32 = (value: number): Buffer => {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}

/** A link to a server that only records frames, and answers as the test says. */
const open = async (options: Partial<RequestLinkOptions> = {}) => {
  const received: Array<Received> = []
  const waiting: Array<() => void> = []
  const changed = () => {
    for (const look of waiting.splice(0)) look()
  }
  const accepted = Promise.withResolvers<Socket>()
  const server = createServer((socket) => {
    const reader = new FrameReader((type, flags, _, payload) => {
      received.push({ type, flags, payload: Buffer.from(payload) })
      return true
    })
    socket.on("data", (chunk: Buffer) => {
      reader.read(chunk)
      changed()
    })
    socket.on("error", () => {})
    accepted.resolve(socket)
  })
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  const address = server.address()
  if (address === null || typeof address === "string") throw new Error("no port")
  const socket = connect(address.port, "127.0.0.1")
  await new Promise((resolve) => socket.once("connect", resolve))
  const ended = Promise.withResolvers<GrpcError | undefined>()
  let writable = 0
  const link = openRequestLink(
    socket,
    Raft,
    {
      message: () => {},
      ended: ended.resolve,
      writable: () => {
        writable++
        changed()
      }
    },
    { authority: "store:1", keepaliveMs: 60_000, keepaliveTimeoutMs: 60_000, ...options }
  )
  const peer = await accepted.promise
  closers.push(() => {
    link.cancel()
    peer.destroy()
    server.close()
  })
  const until = async (holds: () => boolean): Promise<void> => {
    while (!holds()) await new Promise<void>((resolve) => waiting.push(resolve))
  }
  const dataBytes = () =>
    received.reduce((sum, { type, payload }) => sum + (type === Frame.data ? payload.length : 0), 0)
  return { link, peer, received, ended: ended.promise, until, dataBytes, writable: () => writable }
}

const message = (bytes: number) => Raft.request.create({ extraCtx: new Uint8Array(bytes) })

describe("a request link", () => {
  test("sends preface, settings and headers, and then each request with its length", async () => {
    const { link, received, until } = await open()
    expect(link.write(message(10))).toBe(true)
    await until(() => received.some(({ type }) => type === Frame.data))
    expect(received.map(({ type }) => type)).toEqual([Frame.settings, Frame.windowUpdate, Frame.headers, Frame.data])
    expect(received[3]?.payload.readUInt32BE(1)).toBe((received[3]?.payload.length ?? 0) - 5)
  })

  test("waits for the server's windows, and says when there is space again", async () => {
    const { link, peer, until, dataBytes, writable } = await open()
    expect(link.write(message(100_000))).toBe(false)
    await until(() => dataBytes() === 65_535)
    expect(writable()).toBe(0)
    peer.write(
      Buffer.concat([
        frame(Frame.windowUpdate, 0, 0, uint32(100_000)),
        frame(Frame.windowUpdate, 0, 1, uint32(100_000))
      ])
    )
    await until(() => writable() === 1)
    await until(() => dataBytes() > 100_000)
  })

  test("a larger initial window also applies to the open stream", async () => {
    const { link, peer, until, dataBytes } = await open()
    link.write(message(100_000))
    const setting = Buffer.alloc(6)
    setting.writeUInt16BE(Setting.initialWindow)
    setting.writeUInt32BE(1_000_000, 2)
    peer.write(Buffer.concat([frame(Frame.settings, 0, 0, setting), frame(Frame.windowUpdate, 0, 0, uint32(100_000))]))
    await until(() => dataBytes() > 100_000)
  })

  test("the status in the trailers ends the call", async () => {
    const { peer, ended } = await open()
    const block = headerBlock([
      [":status", "200"],
      ["grpc-status", "9"],
      ["grpc-message", "store%20not%20match"]
    ])
    peer.write(frame(Frame.headers, Flag.endHeaders | Flag.endStream, 1, block))
    expect(await ended).toMatchObject({ code: 9, message: "store not match" })
  })

  test("a reset, a lost connection and a violation of the protocol end the call as UNAVAILABLE", async () => {
    const faults: ReadonlyArray<(peer: Socket) => void> = [
      (peer) => peer.write(frame(Frame.reset, 0, 1, uint32(2))),
      (peer) => peer.destroy(),
      (peer) => peer.write(frame(Frame.pushPromise, Flag.endHeaders, 1, uint32(2)))
    ]
    for (const fault of faults) {
      const { peer, ended } = await open()
      fault(peer)
      expect(await ended).toMatchObject({ code: 14 })
    }
  })

  test("a server that answers no ping is lost; one that answers is not", async () => {
    const silent = await open({ keepaliveMs: 1, keepaliveTimeoutMs: 1 })
    expect(await silent.ended).toMatchObject({ code: 14, message: "the server does not answer pings" })
    const alive = await open({ keepaliveMs: 1, keepaliveTimeoutMs: 60_000 })
    const pings = () => alive.received.filter(({ type }) => type === Frame.ping).length
    await alive.until(() => pings() === 1)
    alive.peer.write(frame(Frame.ping, Flag.ack, 0, Buffer.alloc(8)))
    // It is watched further.
    await alive.until(() => pings() === 2)
  })

  test("a socket that was closed before the link began ends the call too", async () => {
    const { peer } = await open()
    const address = peer.address()
    if (!("port" in address)) throw new Error("no port")
    const socket = connect(address.port, "127.0.0.1")
    await new Promise((resolve) => socket.once("connect", resolve))
    const closed = new Promise((resolve) => socket.once("close", resolve))
    socket.destroy()
    await closed
    const ended = Promise.withResolvers<GrpcError | undefined>()
    const listener = { message: () => {}, ended: ended.resolve }
    openRequestLink(socket, Raft, listener, { authority: "store:1", keepaliveMs: 60_000, keepaliveTimeoutMs: 60_000 })
    expect(await ended.promise).toMatchObject({ code: 14 })
  })
})

test("an attempt to connect can be interrupted, so a store does not wait for a dead one when it stops", async () => {
  // The time that a silent host has for its answer never ends, so only the interruption can close the socket.
  const { setTimeout } = globalThis
  using _ = spyOn(globalThis, "setTimeout").mockImplementation((ring, ms, ...args) =>
    setTimeout(ms === connectTimeoutMs ? () => {} : ring, ms, ...args)
  )
  const closed = Promise.withResolvers<void>()
  const accepted = Promise.withResolvers<void>()
  // It never answers the handshake.
  const server = createServer((socket) => {
    socket.on("error", () => {})
    socket.on("close", () => closed.resolve())
    socket.resume()
    accepted.resolve()
  })
  closers.push(() => server.close())
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  const address = server.address()
  if (address === null || typeof address === "string") throw new Error("no port")
  const tls = await Effect.runPromise(makeTls({}))
  const connecting = Effect.runFork(
    Effect.scoped(connectTcp("127.0.0.1", address.port)).pipe(Effect.provideService(Security, { tls }))
  )
  await accepted.promise
  await Effect.runPromise(Fiber.interrupt(connecting))
  await closed.promise
})
