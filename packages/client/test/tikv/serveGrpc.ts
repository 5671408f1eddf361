/** Serves one gRPC call of a client. It does not use ReefKV's server, which adds trailers of its own and hides unknown methods. */
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2"
import { GrpcCode, GrpcError } from "@reefkv/grpc"
import { decode, encode, services, tikvpb } from "@reefkv/wire"
import { probePath } from "../../../grpc/src/Keepalive.ts"
import { type AnyMethod, type Listener, methods, type Place, type Requests } from "./Behaviour.ts"
import { batchedMethods } from "./batched.ts"
import { knownMetadata } from "./extensions.ts"
import type { Front } from "./Front.ts"

const byPath: ReadonlyMap<string, AnyMethod> = new Map(
  Object.values(services).flatMap((one) => Object.values(one.methods ?? {}).map((method) => [method.path, method]))
)
const isOfStore = (path: string): boolean => /^\/(tikv|cdc|debug|backup|recovery)pb|^\/deadlock/.test(path)

/** TiKV answers each command when it is done, in any order. Source: tikv `src/server/service/kv.rs`, `batch_commands`. */
const openBatches = (front: Front, client: Listener<object>, storeId: Place): Requests<tikvpb.BatchCommandsRequest> => {
  let frame: tikvpb.BatchCommandsResponse | undefined
  let open = 0
  let isEnding = false
  const flush = (): void => {
    if (frame) client.message(frame)
    frame = undefined
    if (isEnding && open === 0) client.ended(undefined)
  }
  const answer = (id: number, cmd: object): void => {
    open--
    if (frame === undefined) setImmediate(flush)
    frame ??= tikvpb.BatchCommandsResponse.create()
    frame.requestIds.push(id)
    frame.responses.push({ cmd: cmd as never })
  }
  return {
    write: ({ requestIds, requests }) => {
      for (const [i, { cmd }] of requests.entries()) {
        open++
        const method = cmd && batchedMethods.get(cmd.case)
        if (cmd === undefined || method === undefined) answer(requestIds[i], { case: "empty", value: { testId: 0 } })
        else {
          const onReply = (value: object) => answer(requestIds[i], { case: cmd.case, value })
          front.call(cmd.value, { method, storeId }).then(onReply, client.ended)
        }
      }
    },
    end: () => {
      isEnding = true
      flush()
    },
    cancel: () => {}
  }
}

const openCall = (front: Front, client: Listener<object>, method: AnyMethod, storeId: Place): Requests<never> => {
  if (method === methods.BatchCommands) return openBatches(front, client, storeId)
  if (method.requestStream || method.responseStream) return front.open(client, { method, storeId })
  const onReply = (reply: object): void => {
    client.message(reply)
    client.ended(undefined)
  }
  const write = (request: object) => void front.call(request, { method, storeId }).then(onReply, client.ended)
  return { write, end: () => {}, cancel: () => {} }
}

/** `storeAt` finds the target of a forwarded call. */
export const serveGrpc = (
  front: Front,
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  storeId: Place,
  storeAt: (address: string) => Place
): void => {
  const path = String(headers[":path"])
  let status: GrpcError | undefined
  const isOpen = (): boolean => !stream.destroyed && stream.writable
  const ended = (error: GrpcError | undefined): void => {
    if (!isOpen()) return
    status = error
    stream.end()
  }
  // A client that cancels resets the stream, and "close" follows.
  stream.on("error", () => {})
  stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true })
  stream.on("wantTrailers", () =>
    stream.sendTrailers({ "grpc-status": `${status?.code ?? 0}`, "grpc-message": encodeURI(status?.message ?? "") })
  )
  for (const name of front.isStrict ? Object.keys(headers) : []) {
    if (!knownMetadata.test(name)) front.tikv.forbid(`the metadata ${name}, in ${path}`)
  }
  const method = byPath.get(path)
  const isServed = path.startsWith("/grpc.health") || isOfStore(path) === (storeId !== undefined)
  if (method === undefined || !isServed) {
    // The probe of a silent connection asks for exactly this answer.
    if (path !== probePath) front.tikv.forbid(`the method ${path}`)
    stream.resume()
    ended(new GrpcError({ code: GrpcCode.unimplemented, message: "" }))
    return
  }

  const message = (reply: object): void => {
    if (!isOpen()) return
    const framed = Buffer.concat([Buffer.alloc(5), encode(method.response, reply)])
    framed.writeUInt32BE(framed.length - 5, 1)
    stream.write(framed)
  }
  const target = storeAt(String(headers["tikv-forwarded-host"])) ?? storeId
  const requests = openCall(front, { message, ended }, method, target)
  let chunks: Array<Buffer> = []
  let bytes = 0
  let needed = 5
  stream.on("data", (chunk: Buffer) => {
    chunks.push(chunk)
    bytes += chunk.length
    if (bytes < needed) return
    let unread = Buffer.concat(chunks)
    for (;;) {
      needed = unread.length < 5 ? 5 : 5 + unread.readUInt32BE(1)
      if (unread.length < needed) break
      requests.write(decode(method.request, new Uint8Array(unread.subarray(5, needed))) as never)
      unread = unread.subarray(needed)
    }
    chunks = [unread]
    bytes = unread.length
  })
  stream.on("end", () => requests.end())
  stream.on("close", () => requests.cancel())
}
