/** The etcd key from which older clients read the txn safe point. */
export const SAVED_SAFE_POINT_KEY = "/tidb/store/gcworker/saved_safe_point"
