/**
 * The `request_source` of a sender that understands async commit, and that rolls locks back only after confirming that
 * their transaction cannot commit. A ReefKV store trusts the rollbacks of such a sender, and checks the rollbacks of
 * every other sender. TiKV uses the value only as a metrics label.
 */
export const RESOLVER_SOURCE = "external_reefkv_resolver"
