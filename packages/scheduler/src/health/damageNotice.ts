import type { EngineError } from "@reefkv/engine"
import type { Notice } from "./Notices.ts"

/**
 * Makes the status notice of a scheduler that keeps running although its records are damaged
 * (records/verifyRecords.ts).
 */
export const damageNotice = ({ isUnreadable, message }: EngineError): Notice => ({
  kind: "damaged-replica",
  text: `the scheduler's records ${isUnreadable ? "may be" : "are"} damaged: ${message}`,
  advice: isUnreadable
    ? 'If a restart does not end this, see docs/guide/recovery.md, "Lost writes".'
    : 'Recent changes to settings, keyspaces, safe points and etcd keys may be lost. Check the disk, and see docs/guide/recovery.md, "Lost writes".'
})
