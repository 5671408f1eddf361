/**
 * The `request_source` of a sender that knows async commit, and rolls locks back only after it has made sure that their transaction
 * cannot commit. A store of ReefKV checks the rollbacks of all other senders. For TiKV it is a label of metrics.
 */
export const RESOLVER_SOURCE = "external_reefkv_resolver"
