/**
 * The header that asks a store to forward a call. Its value is the address of the target store. Source: tikv
 * `src/server/proxy.rs`.
 */
export const FORWARDED_HOST_HEADER = "tikv-forwarded-host"
