/** How long the steps of a consumer's stop may take. */

/**
 * How long a handler may clean up after the consumer's stop has aborted its signal. The message stays leased meanwhile,
 * so that no second attempt overlaps.
 */
export const windDownMs = 500

/**
 * How long `stop` waits for the messages of interrupted jobs to be returned to the queue. After that, their leases are
 * left to expire.
 */
export const handBackMsMax = 3_000
