/** All calls of a server. It accepts or refuses each new call, counts the bytes that calls hold, and stops them. */
import type { Binding, Call } from "./Binding.ts"
import { GrpcCode } from "./GrpcStatus.ts"
import type { HeaderList } from "./http2/HpackDecoder.ts"
import type { Http2Stream } from "./http2/Http2Stream.ts"
import { headerBlock } from "./http2/headerBlock.ts"
import { refuseAsNotGrpc } from "./notGrpc.ts"
import { callOf, decompressors, isGrpc, type Peer, valueOf } from "./requestHeaders.ts"
import { notStartedHeader, responseHeaders, statusHeaders } from "./responseHeaders.ts"
import { type CallOwner, ServerCall } from "./ServerCall.ts"

export class Calls implements CallOwner {
  private readonly bindings = new Map<string, Binding>()
  private readonly receiveBytesMax: number
  private readonly heldBytesMax: number
  private readonly refusalOf: ((call: Call) => string | undefined) | undefined
  /** See HELD_BYTES_MAX in GrpcServer.ts. */
  heldBytes = 0
  /** The bytes of responses that have not been sent completely. ReplyMemory bounds them. */
  unsentBytes = 0
  /** The calls that have not yet ended with a gRPC status. */
  private readonly openCalls = new Set<ServerCall>()
  /** The number of HTTP/2 streams with a call, including those that still send responses. */
  private streams = 0
  stopping = false
  private onIdle = (): void => {}

  constructor(
    bindings: ReadonlyArray<Binding>,
    receiveBytesMax: number,
    heldBytesMax: number,
    refusalOf?: (call: Call) => string | undefined
  ) {
    this.receiveBytesMax = receiveBytesMax
    this.heldBytesMax = heldBytesMax
    this.refusalOf = refusalOf
    for (const binding of bindings) {
      if (this.bindings.has(binding.path)) throw new Error(`GrpcServer: ${binding.path} is bound twice`)
      this.bindings.set(binding.path, binding)
    }
  }

  get openCount(): number {
    return this.openCalls.size
  }
  get isFull(): boolean {
    return this.heldBytes > this.heldBytesMax
  }

  open(stream: Http2Stream, headers: HeaderList, peer: Peer): void {
    const path = valueOf(headers, ":path") ?? ""
    if (!isGrpc(headers)) {
      refuseAsNotGrpc(stream, valueOf(headers, ":method") === "HEAD")
      return
    }
    const binding = this.bindings.get(path)
    const encoding = valueOf(headers, "grpc-encoding") ?? "identity"
    if (this.stopping) {
      refuse(stream, GrpcCode.unavailable, "the server is stopping")
      return
    }
    if (binding === undefined) {
      refuse(stream, GrpcCode.unimplemented, `the server has no method ${path}`)
      return
    }
    if (!Object.hasOwn(decompressors, encoding)) {
      refuse(stream, GrpcCode.unimplemented, `requests compressed with ${encoding} are not supported`)
      return
    }
    const about = callOf(path, headers, peer)
    const refusal = this.refusalOf?.(about)
    if (refusal !== undefined) {
      refuse(stream, GrpcCode.unauthenticated, refusal)
      return
    }
    peer.isAccepted = true
    this.streams++
    const call = new ServerCall(
      this,
      stream,
      binding,
      about,
      peer,
      encoding,
      binding.receiveBytesMax ?? this.receiveBytesMax
    )
    this.openCalls.add(call)
    stream.listen(call)
    call.begin()
  }

  /** Notifies all open calls; calls `done` when the last stream is closed. */
  stop(done: () => void): void {
    this.stopping = true
    this.onIdle = done
    for (const call of [...this.openCalls]) call.stop()
    if (this.streams === 0) done()
  }

  holdRequests(bytes: number): void {
    this.heldBytes += bytes
  }
  holdResponses(bytes: number): void {
    this.unsentBytes += bytes
  }
  onFinished(call: ServerCall): void {
    this.openCalls.delete(call)
  }
  onOver(): void {
    this.streams--
    if (this.streams === 0) this.onIdle()
  }
}

const refuse = (stream: Http2Stream, code: number, message: string): void =>
  stream.headers(headerBlock([...responseHeaders, ...statusHeaders(code, message), notStartedHeader]), true)
