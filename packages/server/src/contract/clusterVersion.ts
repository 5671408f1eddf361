/** The TiKV version whose features stores and clients can use; part of `Store.version` and of heartbeat replies. */
export const CLUSTER_VERSION = "8.5.0"
