/** Addresses of members, as users give them and as member lists have them. */

/** `http://10.0.0.1:2379/` → `10.0.0.1:2379`. */
export const addressOf = (endpoint: string): string => endpoint.replace(/^https?:\/\//, "").replace(/\/+$/, "")

/** True for `host:port`. */
export const isAddress = (text: string): boolean => /^(\[[^\]]+\]|[^:/\s]+):\d{1,5}$/.test(text)
