/**
 * The `request_source` of a lock request that asks whether its keys were written after its `for_update_ts`. A store of ReefKV then
 * reports no conflict for the rollback record of another transaction. For TiKV it is a label of metrics.
 */
export const RERUN_SOURCE = "external_reefkv_rerun"
