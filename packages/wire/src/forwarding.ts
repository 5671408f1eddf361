/** Its value is the address of a store, and another store that gets it forwards the call there. Source: tikv `src/server/proxy.rs`. */
export const FORWARDED_HOST_HEADER = "tikv-forwarded-host"
