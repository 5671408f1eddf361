/** Reads the request headers of a gRPC call: its content type, timeout, metadata and compression. */
import { gunzipSync, inflateSync } from "node:zlib"
import type { ReplyAccount, ReplyClient } from "@reefkv/wire"
import type { Call } from "./Binding.ts"
import type { HeaderList } from "./http2/HpackDecoder.ts"

/** The client of a connection; see Call. */
export interface Peer {
  readonly address: string
  readonly certificateName: string | undefined
  /** True once the server has accepted a call from this client. */
  isAccepted: boolean
  readonly replies: ReplyClient
  /** See kernelQueue.ts. */
  readonly kernelQueue: () => number | undefined
}

export const valueOf = (headers: HeaderList, name: string): string | undefined => {
  for (let i = 0; i < headers.length; i++) if (headers[i]![0] === name) return headers[i]![1]
  return undefined
}

export const isGrpc = (headers: HeaderList): boolean => {
  if (valueOf(headers, ":method") !== "POST") return false
  const type = valueOf(headers, "content-type") ?? ""
  return type === "application/grpc" || type.startsWith("application/grpc+") || type.startsWith("application/grpc;")
}

/** A Call whose `replies` account is set later, once the call is accepted. */
export type NewCall = Omit<Call, "replies"> & { replies: ReplyAccount | undefined }

export const callOf = (path: string, headers: HeaderList, peer: Peer): NewCall => {
  const { address, certificateName } = peer
  const timeoutMs = timeoutOf(valueOf(headers, "grpc-timeout"))
  return {
    path,
    peer: address,
    connection: peer,
    certificateName,
    metadata: (name) => valueOf(headers, name),
    deadlineEpochMs: timeoutMs === undefined ? undefined : Date.now() + timeoutMs,
    replies: undefined
  }
}

const timeoutUnitsMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 }
const timeoutOf = (text: string | undefined): number | undefined => {
  const match = text === undefined ? null : /^(\d{1,8})([HMSmun])$/.exec(text)
  return match === null ? undefined : Number(match[1]) * timeoutUnitsMs[match[2]!]!
}

export type Decompress = (bytes: Uint8Array, bytesMax: number) => Uint8Array
export const decompressors: Readonly<Record<string, Decompress | undefined>> = {
  identity: undefined,
  gzip: (bytes, maxOutputLength) => gunzipSync(bytes, { maxOutputLength }),
  deflate: (bytes, maxOutputLength) => inflateSync(bytes, { maxOutputLength })
}
