/** The only module that parses the error texts of the servers' HTTP API. All releases from 0.1 on send these texts. */

/**
 * True if the server does not know the route. Status 404 alone does not distinguish that from a missing member or
 * store.
 */
export const isUnknownPath = (text: string): boolean => text.startsWith("unknown path")
