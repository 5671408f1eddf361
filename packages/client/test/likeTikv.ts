/** A gRPC proxy in front of a cluster of one store. It hides what only ReefKV says, and records the requests to the store. */
import http2 from "node:http2"
import type { AddressInfo } from "node:net"
import { decode, encode, metapb, services } from "@reefkv/wire"

const methods = new Map(
  Object.values(services).flatMap((one) => Object.values(one.methods ?? {}).map((method) => [method.path, method]))
)

/** Copies gRPC messages. `visit` may change each one. */
const pipeMessages = (from, to, codec, visit): void => {
  let unread = Buffer.alloc(0)
  from.on("error", () => to.destroy())
  from.on("end", () => to.end())
  from.on("data", (chunk: Buffer) => {
    unread = Buffer.concat([unread, chunk])
    while (unread.length >= 5) {
      const end = 5 + unread.readUInt32BE(1)
      if (unread.length < end) return
      const message = decode(codec, Uint8Array.from(unread.subarray(5, end)))
      unread = unread.subarray(end)
      visit(message)
      const body = encode(codec, message)
      const head = Buffer.alloc(5)
      head.writeUInt32BE(body.length, 1)
      if (to.writable) to.write(Buffer.concat([head, body]))
    }
  })
}

/** With `namesVersion` it looks like ReefKV 0.1, whose stores differ from TiKV's only in their answers. */
export const likeTikv = async (scheduler: string, store: string, { namesVersion = false } = {}) => {
  const requests: Array<{ readonly name: string; readonly message: Record<string, unknown> }> = []
  const sessions: Array<http2.Http2Session> = []
  const [toScheduler, toStore] = [scheduler, store].map((target) => http2.connect(`http://${target}`))
  const server = http2.createServer().on("session", (session) => sessions.push(session))
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const hidden = ({ id }: metapb.Store) => metapb.Store.create({ id, address })
  const rewrites = {
    GetMembers: ({ leader, members }) => {
      for (const member of [leader, ...members]) member.clientUrls = [`http://${address}`]
    },
    GetStore: (reply) => Object.assign(reply, { store: hidden(reply.store) }),
    GetAllStores: (reply) => Object.assign(reply, { stores: reply.stores.map(hidden) }),
    RawBatchGet: (reply) => namesVersion || Object.assign(reply, { pairs: [] }),
    KvGet: ({ error }) => {
      if (error?.abort.includes("V1TTL"))
        error.abort = "Error(ApiVersionNotMatched { cmd: get, storage_api_version: V1ttl, req_api_version: V1 })"
    }
  }
  server.on("stream", (client, headers) => {
    const { name, path, request, response } = methods.get(headers[":path"])
    const isForStore = /^\/(tikv|cdc|backup)pb/.test(path)
    const type = { "content-type": "application/grpc" }
    const target = (isForStore ? toStore : toScheduler).request({
      ":method": "POST",
      ":path": path,
      te: "trailers",
      ...type
    })
    let status = "14"
    for (const event of ["response", "trailers"]) {
      target.on(event, (fields) => {
        status = fields["grpc-status"] ?? status
      })
    }
    client.respond(type, { waitForTrailers: true })
    client.on("wantTrailers", () => client.sendTrailers({ "grpc-status": status }))
    client.on("close", () => target.close(http2.constants.NGHTTP2_CANCEL))
    pipeMessages(client, target, request, (message) => {
      if (name === "BatchCommands")
        for (const { cmd } of message.requests) requests.push({ name: cmd.case, message: cmd.value })
      else if (isForStore) requests.push({ name: message.request?.case ?? name, message })
    })
    pipeMessages(target, client, response, (reply) => rewrites[name]?.(reply))
  })
  const close = (): void => {
    for (const session of [...sessions, toScheduler, toStore]) session.destroy()
    server.close()
  }
  return { address, requests, close }
}
