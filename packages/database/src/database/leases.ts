/**
 * How long writes on a cluster may rely on a cached shape, which lists a collection's indexes. A writing process reads
 * the shape twice per lease, and adding an index takes at least two leases. All programs of a cluster must use the same
 * value.
 */
export const clusterLeaseMs = 5_000
/**
 * The lease of a shape in an embedded database. It is shorter, because reading the shape is cheaper within the process.
 */
export const embeddedLeaseMs = 200
