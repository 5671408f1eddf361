/** The front on loopback: one port for PD, and two for each store. */
import http from "node:http"
import http2 from "node:http2"
import net from "node:net"
import type { metapb } from "@reefkv/wire"
import type { Layer, ServerId } from "./Behaviour.ts"
import { type FrontOptions, makeFront } from "./Front.ts"
import { networkBackend } from "./networkBackend.ts"
import { serveGrpc } from "./serveGrpc.ts"

const host = "127.0.0.1"

export type LikeTikv = Awaited<ReturnType<typeof likeTikv>>

/** `scheduler` is the address of a ReefKV cluster. Closing the front fails if it has seen a forbidden request. */
export const likeTikv = async (scheduler: string, options: FrontOptions = {}) => {
  const cluster = await networkBackend(scheduler)
  const stops: Array<() => void> = []
  const storeIds = new Map<string, number>()
  const listen = async (server: net.Server): Promise<number> => {
    await new Promise<void>((resolve) => server.listen(0, host, resolve))
    stops.push(() => server.close())
    return (server.address() as net.AddressInfo).port
  }
  const grpcPort = (storeId: ServerId): Promise<number> =>
    listen(
      http2
        .createServer({ maxSessionMemory: 1_000, settings: { initialWindowSize: 8 * 1024 * 1024 } })
        .on("session", (session) => stops.push(() => session.destroy()))
        .on("stream", (stream, headers) => serveGrpc(front, stream, headers, storeId, (at) => storeIds.get(at)))
    )
  const httpPort = (storeId: ServerId): Promise<number> => {
    const server = http.createServer(async (from, to) => {
      const body = Buffer.concat(await from.toArray())
      const init = { method: from.method, headers: from.headers as never, body: body.length > 0 ? body : undefined }
      const reply = await front.fetch(new Request(`http://${from.headers.host}${from.url}`, init), storeId)
      to.writeHead(reply.status, { "content-type": reply.headers.get("content-type") ?? "text/plain" })
      to.end(await reply.bytes())
    })
    stops.push(() => server.closeAllConnections())
    return listen(server)
  }

  const ports = new Map<number, Promise<ReadonlyArray<number>>>()
  const moved = async (store: metapb.Store): Promise<metapb.Store> => {
    cluster.onStore(store)
    const opened = ports.get(store.id) ?? Promise.all([grpcPort(store.id), httpPort(store.id)])
    ports.set(store.id, opened)
    const [address, statusAddress] = (await opened).map((port) => `${host}:${port}`)
    storeIds.set(address, store.id)
    return { ...store, address, statusAddress, peerAddress: address }
  }
  const addresses: Layer = {
    http: async (request, next) => {
      if (!/\/v1\/(stores|store\/\d+)$/.test(request.url) || request.method !== "GET") return next()
      const reply = await next()
      const body = await reply.json()
      for (const { store } of reply.ok ? (body.stores ?? [body]) : []) {
        const { address, statusAddress } = await moved({ ...store, statusAddress: store.status_address })
        Object.assign(store, { address, status_address: statusAddress })
      }
      return Response.json(body, { status: reply.status })
    },
    calls: {
      GetMembers: async (request, next) => {
        const reply = await next(request)
        for (const member of [reply.leader, reply.etcdLeader, ...reply.members]) {
          if (member) member.clientUrls = [`http://${address}`]
        }
        return reply
      },
      GetStore: async (request, next) => {
        const reply = await next(request)
        return { ...reply, store: reply.store && (await moved(reply.store)) }
      },
      GetAllStores: async (request, next) => {
        const reply = await next(request)
        return { ...reply, stores: await Promise.all(reply.stores.map(moved)) }
      }
    }
  }
  const front = makeFront(cluster.backend, options, [addresses])

  // PD has gRPC and HTTP/1.1 on one port.
  const [pdGrpc, pdHttp] = await Promise.all([grpcPort(undefined), httpPort(undefined)])
  const both = net.createServer({ noDelay: true }, (client) => {
    stops.push(() => client.destroy())
    client.on("error", () => client.destroy())
    client.once("data", (first: Buffer) => {
      const port = first.toString("latin1", 0, 3) === "PRI" ? pdGrpc : pdHttp
      const server = net.connect({ host, port, noDelay: true }).on("error", () => client.destroy())
      client.on("close", () => server.destroy())
      server.write(first)
      client.pipe(server).pipe(client)
    })
  })
  const address = `${host}:${await listen(both)}`

  const close = async (): Promise<void> => {
    for (const stop of stops.splice(0)) stop()
    await cluster.close()
    front.assertNothingForbidden()
  }
  return { ...front, address, close, [Symbol.asyncDispose]: close }
}
