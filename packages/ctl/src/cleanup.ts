/** The part of `status` that says how much expiry, GC and the return of disk space still have to do. */
import { bytesText, plural } from "@reefkv/backup"
import { expiredCountMax } from "@reefkv/database"
import type { pdpb } from "@reefkv/wire"
import type { ClusterHealth } from "./pdFormats.ts"

type StoresCleanup = NonNullable<ClusterHealth["cleanup"]>
/** The figures of the stores are absent if no store reports them, and `expired_rows` if it could not be counted. */
export type Cleanup = Partial<StoresCleanup> & { readonly expired_rows?: number }

/** Below these sizes the cleanup takes a moment, and the line would only distract. */
const shownFromBytes = 64 * 2 ** 20
const shownFromRows = 1_000

export const cleanupOfReports = (reports: ReadonlyArray<pdpb.CleanupReport>): StoresCleanup => {
  const sum = (name: keyof pdpb.CleanupReport): number => reports.reduce((total, one) => total + one[name], 0)
  return {
    gc_keys: sum("gcKeys"),
    gc_regions: sum("gcRegions"),
    raw_expiry_regions: sum("rawExpiryRegions"),
    reclaimable_bytes: sum("reclaimableBytes"),
    file_bytes: sum("fileBytes")
  }
}

export const cleanupLines = (cleanup: Cleanup): ReadonlyArray<string> => {
  const { expired_rows: rows = 0, file_bytes = 0, gc_keys = 0, gc_regions = 0 } = cleanup
  const { raw_expiry_regions: rawRegions = 0, reclaimable_bytes: unused = 0 } = cleanup
  if (file_bytes < shownFromBytes && rows < shownFromRows) return []
  const ofGc = [
    ...(gc_keys > 0 ? [plural(gc_keys, "key")] : []),
    ...(gc_regions > 0 ? [plural(gc_regions, "region")] : [])
  ]
  const parts = [
    ...(rows > 0 ? [`${rows >= expiredCountMax ? "at least " : ""}${plural(rows, "expired row")} to delete`] : []),
    ...(rawRegions > 0 ? [`${plural(rawRegions, "region")} to search for expired raw keys`] : []),
    ...(ofGc.length > 0 ? [`${ofGc.join(" and ")} for GC to search for old versions`] : []),
    ...(unused > 0 ? [`${bytesText(unused)} of unused space in the data files`] : [])
  ]
  return parts.length === 0 ? [] : [`cleanup   ${parts.join(", ")}`]
}
