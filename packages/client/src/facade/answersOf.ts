/** Tells a `close` whether its cluster still serves. Waiting for writes that cannot succeed would only delay the end of the process. */
import { KvError } from "@reefkv/network-client/internal"
import type { ByteStore } from "./ByteStore.ts"

/** Longer than a failover. */
const answerMsMax = 5_000
/** Any key will do, and a refusal is an answer too. */
const probeKey = Uint8Array.of(0)

/** Undefined for an embedded store, which can be slow but not cut off. */
export const answersOf = (store: ByteStore): (() => Promise<boolean>) | undefined =>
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
