/**
 * A probe with which `close` finds out whether the cluster is still reachable. Waiting for writes that cannot succeed
 * would only delay the end of the process.
 */
import { KvError } from "../contract/KvError.ts"
import type { ByteStore } from "./ByteStore.ts"

/** The timeout of the probe. It is longer than a failover takes. */
const answerMsMax = 5_000
/** The key that the probe reads. Any key works, because even a refusal shows that the cluster answers. */
const probeKey = Uint8Array.of(0)

/** Returns the probe for a store. Returns undefined for an embedded store, which can be slow but never unreachable. */
export const reachabilityProbe = (store: ByteStore): (() => Promise<boolean>) | undefined =>
  "embedded" in store
    ? undefined
    : async () => {
        try {
          await store.snapshot({ timeoutMs: answerMsMax }).get(probeKey)
          return true
        } catch (error) {
          return !(error instanceof KvError && (error.reason === "unavailable" || error.reason === "deadline"))
        }
      }
