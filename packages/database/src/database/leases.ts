/**
 * How long writes rely on what they have read of the indexes. Each process reads it twice in that time if it writes, and an index that
 * is added waits twice for that time. All programs of a cluster must have the same.
 */
export const clusterLeaseMs = 5_000
/** Reading it costs less in process. */
export const embeddedLeaseMs = 200
