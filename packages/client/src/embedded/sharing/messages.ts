/** The bodies of frames that are JSON. */
import type { StoreId } from "@reefkv/wire"
import { toBytes, toText } from "../../Bytes.ts"
import type { KvErrorReason } from "../../KvError.ts"
import type { EmbeddedVersion } from "../admit.ts"

export interface Hello {
  readonly protocol: number
}

export interface Welcome {
  readonly protocol: number
  readonly pid: number
  readonly parts: ReadonlyArray<{
    readonly apiVersion: EmbeddedVersion
    readonly clusterId: bigint
    readonly storeId: StoreId
  }>
}

export interface Failure {
  readonly reason: KvErrorReason
  readonly message: string
}

export type SchedulerRequest = readonly [method: string, args: ReadonlyArray<unknown>]

/** JSON with bigints and bytes. The serializers of Node, Bun and Deno cannot read each other. */
export const encodeJson = (value: unknown): Uint8Array =>
  toBytes(
    JSON.stringify([value], function (this: Record<string, unknown>, name: string, part: unknown) {
      // Not `part`: a Buffer has changed itself by then.
      const own = this[name]
      if (typeof own === "bigint") return { $bigint: String(own) }
      if (!ArrayBuffer.isView(own)) return part
      return { $bytes: Buffer.from(own.buffer, own.byteOffset, own.byteLength).toString("base64") }
    })
  )

/** The caller knows the type by the kind of the frame. Throws if the bytes are no JSON. */
export const decodeJson = <A>(bytes: Uint8Array): A =>
  JSON.parse(toText(bytes), (_, part: { readonly $bigint?: string; readonly $bytes?: string } | null) => {
    if (part?.$bigint !== undefined) return BigInt(part.$bigint)
    return part?.$bytes === undefined ? (part ?? undefined) : new Uint8Array(Buffer.from(part.$bytes, "base64"))
  })[0]
