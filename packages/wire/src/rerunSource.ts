/**
 * The `request_source` of a lock request that asks whether its keys were written after its `for_update_ts`. For such a
 * request, a ReefKV store does not report another transaction's rollback record as a conflict. TiKV uses the value only
 * as a metrics label.
 */
export const RERUN_SOURCE = "external_reefkv_rerun"
