/** Serves one gRPC call of a client. It does not use ReefKV's server, which adds trailers of its own and hides unknown methods. */
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2"
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { decode, encode, services } from "@reefkv/wire"
import { probePath } from "../../../rpc/src/grpc/Keepalive.ts"
import type { AnyMethod, ServerId } from "./Behaviour.ts"
import { knownMetadata } from "./extensions.ts"
import type { Front } from "./Front.ts"
import { openCall } from "./openCall.ts"

const byPath: ReadonlyMap<string, AnyMethod> = new Map(
  Object.values(services).flatMap((one) => Object.values(one.methods ?? {}).map((method) => [method.path, method]))
)
const isOfStore = (path: string): boolean => /^\/(tikv|cdc|debug|backup|recovery)pb|^\/deadlock/.test(path)

/** `storeAt` finds the target of a forwarded call. */
export const serveGrpc = (
  front: Front,
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  storeId: ServerId,
  storeAt: (address: string) => ServerId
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
  const requests = openCall(front, { message, ended }, method, target, headers.features as string | undefined)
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
