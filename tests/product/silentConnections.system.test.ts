/**
 * The connections of docs/internals/connections.md behind a proxy that starts to drop their packets. The tests use the
 * real timeouts, so they wait side by side. A connection that stays dead fails its test at the test's timeout.
 */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { connect as connectTcp } from "node:net"
import { freeAddresses, startCluster } from "@reefkv/node/testing"
import { health, services } from "@reefkv/wire"
import { Effect, Exit, Scope, Stream } from "effect"
import { follow, Live } from "../../apps/dashboard/src/page/state/Live.ts"
import { exchange } from "../../packages/backup/src/archive/s3/exchange.ts"
import { makeRealScheduler, startRealStore } from "../../packages/client/test/RealCluster.ts"
import { scaled } from "../../packages/node/src/testing/deadlines.ts"
import { collection, connect, open, unchecked } from "../../packages/reefkv/src/index.ts"
import { serveKvConnect } from "../../packages/reefkv/src/kvConnect.ts"
import { makeHealth } from "../../packages/rpc/src/grpc/Health.ts"
import { makeOtlpTracer } from "../../packages/rpc/src/grpc/otlp/index.ts"
import { makeGrpcServer } from "../../packages/rpc/src/index.ts"
import { forwardHttp } from "../../packages/server/src/group/forwardHttp.ts"
import { makePeers } from "../../packages/server/src/group/Peers.ts"
import { readEventStream } from "../../packages/server/src/port/readEventStream.ts"
import { connectByAddress } from "../../packages/server/src/store/deadlock/connectByAddress.ts"
import { makeForwardTargets } from "../../packages/server/src/store/tikv/forwarding/ForwardTargets.ts"
import { makeOtherStores } from "../../packages/server/src/store/transport/otherStores.ts"
import { startDroppingProxy } from "../../packages/server/test/support/droppingProxy.ts"
import { makeReceiver, makeSender, message } from "../../packages/server/test/transport/fixtures.ts"

const waiting = (name: string, body: () => Promise<void>) => test.concurrent(name, body, scaled(90_000))
const until = async (isTrue: () => unknown) => {
  while (!(await isTrue())) await Bun.sleep(200)
}
const makeScope = () => {
  const scope = Scope.makeUnsafe()
  return {
    run: <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) => Effect.runPromise(Scope.provide(effect, scope)),
    [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void))
  }
}
const serveHttp = (fetch: (request: Request) => Response | Promise<Response>) => {
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, idleTimeout: 0, fetch })
  return { address: `127.0.0.1:${server.port}`, [Symbol.dispose]: () => void server.stop(true) }
}
const serveHealth = Effect.gen(function* () {
  const server = yield* makeGrpcServer({ bindings: makeHealth([]).bindings, graceMs: 100 })
  return `127.0.0.1:${(yield* server.listen("127.0.0.1", 0)).port}`
})
const { Check, Watch } = services.Health.methods
const question = health.HealthCheckRequest.create()
const notes = collection("notes", { key: [Number], value: unchecked<string>() })

waiting("client to scheduler, client to store, change feed, and store to scheduler", async () => {
  const [scheduler, store] = freeAddresses(2)
  using toScheduler = await startDroppingProxy(scheduler)
  using fromStore = await startDroppingProxy(scheduler)
  using toStore = await startDroppingProxy(store)
  await using _cluster = await startCluster({
    stores: 1,
    engine: "memory",
    schedulerFlags: { "server.addr": scheduler, "server.advertise-addr": toScheduler.address },
    storeFlags: { "server.addr": store, "server.advertise-addr": toStore.address, "pd.endpoints": fromStore.address }
  })
  await using db = await connect(toScheduler.address, { timeoutMs: scaled(5_000), onEvent: () => {} })
  await db.in(notes).put([1], "before")
  const live = db.live((view) => view.in(notes).get(1))[Symbol.asyncIterator]()
  expect((await live.next()).value).toBe("before")
  const heartbeat = async () =>
    (await (await fetch(`http://${scheduler}/pd/api/v1/stores`)).json()).stores[0].status.last_heartbeat_ts

  for (const proxy of [toScheduler, fromStore, toStore]) proxy.drop()
  const changed = live.next()
  await until(() =>
    db
      .in(notes)
      .get(1)
      .catch(() => undefined)
  )
  await until(() => toScheduler.connections() > 1 && fromStore.connections() > 1)
  const lastHeartbeat = await heartbeat()
  await db.transaction((tx) => tx.in(notes).put([1], "after"))
  expect((await changed).value).toBe("after")
  await until(async () => (await heartbeat()) !== lastHeartbeat)
  await live.return?.()
})

waiting("a client keeps a healthy connection to the scheduler, and pings less often than PD allows", async () => {
  const [scheduler] = freeAddresses(1)
  const pingHeader = Buffer.from([0, 0, 8, 6, 0, 0, 0, 0, 0])
  const pingsMs: Array<number> = []
  using proxy = await startDroppingProxy(scheduler, (bytes) => {
    if (bytes.includes(pingHeader)) pingsMs.push(performance.now())
  })
  await using cluster = await startCluster({
    stores: 1,
    engine: "memory",
    schedulerFlags: { "server.addr": scheduler, "server.advertise-addr": proxy.address },
    storeFlags: { "pd.endpoints": scheduler }
  })
  await using db = await connect(proxy.address, { timeoutMs: scaled(30_000) })
  await db.in(notes).put([1], "kept")
  await until(() => pingsMs.length >= 2)
  expect(pingsMs[1] - pingsMs[0]).toBeGreaterThan(5_000)
  expect(proxy.connections()).toBe(1)

  // A scheduler that is blocked for longer than a ping may take costs the connection, but fails no call.
  cluster.scheduler.pause()
  const written = db.transaction((tx) => tx.in(notes).put([2], "late"))
  await until(() => proxy.connections() > 1)
  cluster.scheduler.resume()
  await written
  expect(await db.in(notes).get(2)).toBe("late")
})

waiting("Raft messages between stores", async () => {
  const receiver = await makeReceiver()
  using proxy = await startDroppingProxy(receiver.address)
  const sender = await makeSender([[2, proxy.address]])
  await using _ = { [Symbol.asyncDispose]: () => sender.close().then(receiver.close) }
  const deliver = () => {
    const before = receiver.frames.length
    return until(() => {
      sender.transport.send(2, [message(1)])
      return receiver.frames.length > before
    })
  }
  await deliver()
  proxy.drop()
  await until(() => sender.unreachable.length > 0)
  await deliver()
  expect(proxy.connections()).toBe(2)
})

waiting("a snapshot", async () => {
  const receiver = await makeReceiver(0, () => ({ message: () => proxy.drop(), halfClosed() {}, cancelled() {} }))
  using proxy = await startDroppingProxy(receiver.address)
  const sender = await makeSender([[2, proxy.address]], { snapshotTimeoutMs: scaled(5_000) })
  await using _ = { [Symbol.asyncDispose]: () => sender.close().then(receiver.close) }
  const chunks = Stream.forever(Stream.make(new Uint8Array(65_536)))
  const error = await Effect.runPromise(Effect.flip(sender.transport.sendSnapshot(2, message(1), chunks)))
  expect(error.reason).toBe("timeout")
})

const addressBook = (address: string) => ({ addressOf: () => Effect.succeed(address), forget: () => Effect.void })
const channels = {
  "between the members of a scheduler group": (address: string) =>
    Effect.flatMap(makePeers, (peers) => peers.channelTo(address)),
  "to the store that detects deadlocks": (address: string) => connectByAddress(addressBook(address))(2),
  "that a store forwards to another store": (address: string) =>
    Effect.map(
      makeForwardTargets(() => [address]),
      (targetOf) => targetOf({ metadata: () => address })
    )
}
for (const [name, openChannel] of Object.entries(channels)) {
  waiting(`calls ${name}`, async () => {
    await using scope = makeScope()
    using proxy = await startDroppingProxy(await scope.run(serveHealth))
    const channel = await scope.run(openChannel(proxy.address))
    const [answers, errors] = [[], []]
    const call = () => {
      const stream = channel.bidi(Watch, { message: (one) => answers.push(one), ended: (error) => errors.push(error) })
      stream.write(question)
      stream.end()
    }
    call()
    await until(() => answers.length === 1)
    proxy.drop()
    await until(() => errors.length === 1)
    call()
    await until(() => answers.length === 2)
    expect(proxy.connections()).toBe(2)
  })
}

waiting("single calls between stores", async () => {
  await using scope = makeScope()
  using proxy = await startDroppingProxy(await scope.run(serveHealth))
  const stores = await scope.run(makeOtherStores(addressBook(proxy.address)))
  const call = () => scope.run(stores.call(2, Check, question))
  await until(call)
  proxy.drop()
  expect(await call()).toBeUndefined()
  await until(call)
})

/** Each reader calls `onText` for what it receives, and resolves when its stream has ended. */
const eventReaders = {
  "the scheduler reads from a store": (address: string, onText: () => void) =>
    readEventStream({ address, path: "/dashboard/api/live", after: "" }, onText),
  "a follower forwards from the leader": (address: string, onText: () => void) => {
    const request = { method: "GET", fullPath: "/dashboard/api/live", queryText: "", headers: {}, body: Buffer.of() }
    return Effect.flatMap(
      forwardHttp(undefined, address, request, () => () => {}),
      ({ body }) => Effect.callback((resume) => Effect.sync(body({ write: onText, end: () => resume(Effect.void) })))
    )
  }
}
for (const [name, read] of Object.entries(eventReaders)) {
  waiting(`the events that ${name}: a dropped stream ends, and an older quiet one stays`, async () => {
    await using scope = makeScope()
    const { address } = await scope.run(makeRealScheduler())
    using proxy = await startDroppingProxy(address)
    const start = async (from: string) => {
      const first = Promise.withResolvers<void>()
      const fiber = await scope.run(Effect.forkScoped(read(from, () => first.resolve())))
      await first.promise
      return fiber
    }
    const [quiet, dropped] = [await start(address), await start(proxy.address)]
    proxy.drop()
    await until(() => dropped.pollUnsafe())
    expect(dropped.pollUnsafe()).toEqual(Exit.void)
    expect(quiet.pollUnsafe()).toBeUndefined()
  })
}

waiting("the dashboard's page reports a dropped connection and resumes, but waits for a slow answer", async () => {
  await using scope = makeScope()
  const { address } = await scope.run(makeRealScheduler())
  let requests = ""
  using proxy = await startDroppingProxy(address, (bytes) => {
    requests += bytes
  })
  // One message, which arrives byte by byte until the other page has recovered.
  const slowBodies: Array<ReadableStreamDefaultController<string>> = []
  using slowServer = serveHttp(() => {
    const start = (body: ReadableStreamDefaultController<string>) => {
      slowBodies.push(body)
      body.enqueue("id: 1\ndata: ")
    }
    return new Response(new ReadableStream({ start }))
  })
  const [page, slowPage] = [new Live(), new Live()]
  using stack = new DisposableStack()
  stack.defer(follow(slowPage, `http://${slowServer.address}/`))
  await until(() => slowBodies.length > 0)
  stack.adopt(
    setInterval(() => slowBodies[0].enqueue(" "), 1_000),
    clearInterval
  )
  stack.defer(follow(page, `http://${proxy.address}/dashboard/api/live`))
  const states: Array<string> = []
  page.subscribe(() => states.at(-1) === page.snapshot().connection || states.push(page.snapshot().connection))
  await until(() => states.length === 1)
  proxy.drop()
  await until(() => states.length === 2)
  await scope.run(startRealStore(address, {}))
  await until(() => states.length === 3)
  expect(states).toEqual(["live", "lost", "live"])
  expect(requests).toMatch(/last-event-id: \d+/i)

  slowBodies[0].enqueue('{"type":"state","state":{"events":[]}}\n\n')
  await until(() => slowPage.snapshot().connection === "live")
  expect(slowBodies).toHaveLength(1)
})

waiting("requests to S3", async () => {
  using server = serveHttp(() => new Response("object"))
  using proxy = await startDroppingProxy(server.address)
  const request = () => exchange(`http://${proxy.address}/`, {}, 0, Effect.void, false)
  await Effect.runPromise(request())
  proxy.drop()
  expect((await Effect.runPromise(Effect.flip(request()))).why).toBe("it sent nothing for 15 s")
  expect((await Effect.runPromise(request())).status).toBe(200)
})

waiting("the export of spans", async () => {
  let received = ""
  using collector = serveHttp(async (request) => {
    received += await request.text()
    return Response.json({})
  })
  using proxy = await startDroppingProxy(collector.address)
  await using scope = makeScope()
  const tracer = await scope.run(makeOtlpTracer({ url: `http://${proxy.address}/v1/traces`, serviceName: "test" }))
  const exported = async (name: string) => {
    await scope.run(Effect.withTracer(Effect.withSpan(Effect.void, name), tracer))
    await until(() => received.includes(name))
  }
  await exported("span-before")
  proxy.drop()
  await exported("span-after")
  expect(proxy.connections()).toBe(2)
})

// A proxy's kernel would answer the probes, so this test reads the timer of the server's socket instead.
test.concurrent.skipIf(process.platform !== "linux")(
  "the servers of gRPC and KV Connect use TCP keepalive",
  async () => {
    await using scope = makeScope()
    await using db = await open()
    await using kvConnect = await serveKvConnect(db, { port: 0 })
    const hex = (port: unknown) => Number(port).toString(16).toUpperCase().padStart(4, "0")
    for (const url of [`http://${(await scope.run(makeRealScheduler())).address}`, kvConnect.url]) {
      const { port } = new URL(url)
      const socket = connectTcp(Number(port), "127.0.0.1").resume()
      using _ = { [Symbol.dispose]: () => void socket.destroy() }
      await new Promise((resolve) => socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", resolve))
      // The columns are both addresses, the state, the queues, and the timer, where 2 is keepalive.
      const withKeepalive = new RegExp(`:${hex(port)} \\w+:${hex(socket.localPort)} 01 \\S+ 02:`)
      await until(() => withKeepalive.test(readFileSync("/proc/net/tcp", "utf8")))
      expect(socket.destroyed).toBe(false)
    }
  },
  scaled(90_000)
)
