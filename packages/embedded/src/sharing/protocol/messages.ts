/** The bodies of frames that are JSON. */

import { type KvErrorCode, type KvErrorReason, toBytes, toText } from "@reefkv/client"
import type { pdpb, StoreId } from "@reefkv/wire"
import type { EmbeddedVersion } from "../../directory/admit.ts"

export interface Hello {
  readonly protocol: number
  /** The guest's release. A guest that sends none is too old. */
  readonly release?: string
}

export interface Welcome {
  readonly protocol: number
  readonly pid: number
  /** The owner's release. An owner that sends none is too old. */
  readonly release?: string
  /** The bits of `StoreFeature`. */
  readonly features: number
  readonly parts: ReadonlyArray<{
    readonly apiVersion: EmbeddedVersion
    readonly clusterId: bigint
    readonly storeId: StoreId
  }>
}

/** The first request of a guest to each owner. It lists what the guest has in flight. */
export interface Registration {
  readonly id: string | undefined
  /** How the guest's previous owner ended. Undefined in the first registration after `open`. */
  readonly lastOwner: "closed" | "killed" | undefined
  readonly nextWrite: number
  readonly lostWrites: ReadonlyArray<number>
  /** The start timestamps of the guest's transactions that may hold locks. */
  readonly transactions: ReadonlyArray<bigint>
  readonly reads: ReadonlyArray<pdpb.TimestampUse>
}

/** Gives a raw write its number. The guest will not ask for the outcome of a write below `oldestOpen`. */
export interface WriteHeader {
  readonly write: number
  readonly oldestOpen: number
}

export type WriteOutcome = "applied" | "not-applied" | "unknown"

export interface GivenHistory {
  /** The longest `historyMs` that the guest has set explicitly. It is text, because JSON cannot represent Infinity. */
  readonly ms: string
  /** True if the guest has just opened the directory with an explicit `historyMs`. */
  readonly isOpening: boolean
}

export interface Failure {
  readonly reason: KvErrorReason
  readonly code?: KvErrorCode | undefined
  readonly message: string
}

export type SchedulerRequest = readonly [method: string, args: ReadonlyArray<unknown>]

/**
 * Encodes a value as JSON, with support for bigints and byte arrays. The native serializers are not used, because those
 * of Node, Bun and Deno are incompatible.
 */
export const encodeJson = (value: unknown): Uint8Array =>
  toBytes(
    JSON.stringify([value], function (this: Record<string, unknown>, name: string, part: unknown) {
      // Read the original value, because `part` is already the result of a Buffer's `toJSON`.
      const own = this[name]
      if (typeof own === "bigint") return { $bigint: String(own) }
      if (!ArrayBuffer.isView(own)) return part
      return { $bytes: Buffer.from(own.buffer, own.byteOffset, own.byteLength).toString("base64") }
    })
  )

/**
 * Decodes the output of `encodeJson`. The type is not checked: the caller knows it from the frame's kind. Throws on
 * invalid JSON.
 */
export const decodeJson = <A>(bytes: Uint8Array): A =>
  JSON.parse(toText(bytes), (_, part: { readonly $bigint?: string; readonly $bytes?: string } | null) => {
    if (part?.$bigint !== undefined) return BigInt(part.$bigint)
    return part?.$bytes === undefined ? (part ?? undefined) : new Uint8Array(Buffer.from(part.$bytes, "base64"))
  })[0]
