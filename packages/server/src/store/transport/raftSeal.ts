/**
 * Raft messages between our stores contain a checksum (`sealed` in @reefkv/wire). Without it, a byte that changes on
 * the network would be appended to a follower's log, and the replicas would differ permanently.
 *
 * The sender announces the checksums in a request header. Then a message with a wrong or missing checksum ends the
 * stream, and Raft sends it again. TiKV's stores neither send nor check it; they ignore the additional field.
 *
 * TCP's checksum has only 16 bits, and TLS is optional. The checksum is not in each entry, because TiKV's entries have
 * none.
 */
import type { Call } from "@reefkv/rpc"
import { type Codec, sealed, services, WireError } from "@reefkv/wire"

const sealHeader = "reefkv-seal"
const sealKind = "crc32"
/** The header for calls of the two methods below. */
export const sealHeaders: { readonly [name: string]: string } = { [sealHeader]: sealKind }
/** True if the caller adds checksums. */
export const isSealed = (call: Call): boolean => call.metadata(sealHeader) === sealKind

const { BatchRaft, Snapshot } = services.Tikv.methods
export const sealedBatchRaft = { ...BatchRaft, request: sealed(BatchRaft.request) }
export const sealedSnapshot = { ...Snapshot, request: sealed(Snapshot.request) }

/**
 * Wraps a method so that `onBroken` is called when a message has a wrong or missing checksum, before the stream ends.
 */
export const watchSeals = <Q, M extends { readonly request: Codec<Q> }>(method: M, onBroken: () => void): M => ({
  ...method,
  request: {
    ...method.request,
    decode: (reader, end) => {
      try {
        return method.request.decode(reader, end)
      } catch (error) {
        if (error instanceof WireError && error.reason === "checksum-mismatch") onBroken()
        throw error
      }
    }
  }
})
