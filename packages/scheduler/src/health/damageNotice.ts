import type { EngineError } from "@reefkv/engine"
import type { Notice } from "./Notices.ts"

/** For a scheduler that keeps running on damaged records (records/verifyRecords.ts). */
export const damageNotice = ({ message }: EngineError): Notice => ({
  kind: "damaged-replica",
  text: `the scheduler's records are damaged: ${message}`,
  advice:
    'Recent changes to settings, keyspaces, safe points and etcd keys may be lost. Check the disk, and see docs/guide/recovery.md, "Lost writes".'
})
