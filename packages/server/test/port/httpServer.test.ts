/** Connections that never finish a request, do not read, or are of unknown clients. */
import { expect, test } from "bun:test"
import { connect } from "node:net"
import { Effect } from "effect"
import { type HttpHandler, type HttpServerOptions, json, makeHttpServer, text } from "../../src/port/HttpServer.ts"
import { listen } from "../../src/port/OnePort.ts"

const idleMs = 100

test("a client that sends its headers byte by byte, without an end, is disconnected; before it, it is served", () =>
  Effect.gen(function* () {
    const http = yield* makeHttpServer(() => Effect.succeed(json("hello")), { idleMs })
    const port = yield* listen({ host: "127.0.0.1", port: 0, onGrpc: () => {}, onHttp: http.accept })
    const said = yield* Effect.callback<string>((resume) => {
      let heard = ""
      const socket = connect(port.port, "127.0.0.1", () => socket.write("GET / HTTP/1.1\r\nhost: x\r\n\r\n"))
      let trickle: Timer | undefined
      socket.on("data", (chunk) => {
        if (heard === "") {
          socket.write("GET / HTTP/1.1\r\nx: ")
          trickle = setInterval(() => socket.write("x"), idleMs / 10)
        }
        heard += chunk.toString("latin1")
      })
      socket.on("error", () => {})
      socket.on("close", () => {
        clearInterval(trickle)
        resume(Effect.succeed(heard))
      })
    })
    expect(said).toContain('"hello"')
    expect(http.counters.requests).toBe(1)
  }).pipe(Effect.scoped, Effect.runPromise))

const hello: HttpHandler = () => Effect.succeed(json("hello"))

/** Runs `body` with a function that opens a connection and sends a text. */
const withServer = (
  handler: HttpHandler,
  options: HttpServerOptions,
  body: (send: (sent: string) => Conversation) => Promise<void>
) =>
  Effect.gen(function* () {
    const http = yield* makeHttpServer(handler, options)
    const { port } = yield* listen({ host: "127.0.0.1", port: 0, onGrpc: () => {}, onHttp: http.accept })
    yield* Effect.promise(() => body((sent) => converse(port, sent)))
  }).pipe(Effect.scoped, Effect.runPromise)

type Conversation = ReturnType<typeof converse>
const converse = (port: number, sent: string) => {
  const socket = connect(port, "127.0.0.1")
  socket.write(sent)
  let heard = ""
  socket.on("data", (chunk) => {
    heard += chunk.toString("latin1")
  })
  socket.on("error", () => {})
  /** All that the server has sent until it closed the connection. */
  const closed = new Promise<string>((resolve) => socket.on("close", () => resolve(heard)))
  return { socket, closed }
}
const get = "GET / HTTP/1.1\r\nhost: x\r\n\r\n"
const post = (length: number, body: string) =>
  `POST / HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: ${length}\r\n\r\n${body}`

test("an unknown client is refused before its body, and disconnected if it sends no complete head", () =>
  withServer(hello, { refusalOf: () => "not known", greetingMs: 100 }, async (send) => {
    expect(await send("POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 1000\r\n\r\n").closed).toMatch(/ 403 .*not known/s)
    expect(await send("GET / HT").closed).toBe("")
  }))

test("a client that sends many requests and waits for no response is disconnected", () =>
  withServer(
    () => Effect.succeed(text("x".repeat(100_000))),
    {},
    async (send) => {
      expect((await send(get.repeat(1_000)).closed).length).toBeLessThan(10_000_000)
    }
  ))

test("incomplete bodies of all connections have one limit, and do not count after their connection is closed", () =>
  withServer(hello, { heldBytesMax: 1_000 }, async (send) => {
    const both = [send(post(900, "x".repeat(600))), send(post(900, "x".repeat(600)))]
    expect(await Promise.race(both.map(({ closed }) => closed))).toContain(" 503 ")
    for (const { socket } of both) socket.end()
    await Promise.all(both.map(({ closed }) => closed))
    for (let i = 0; i < 3; i++) expect(await send(post(900, "x".repeat(900))).closed).toContain('"hello"')
  }))
