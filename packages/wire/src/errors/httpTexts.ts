/** The border to the servers' HTTP API: the only module that reads its error texts. Releases from 0.1 on send these words. */

/** The server lacks the route. Status 404 does not tell that from a missing member or store. */
export const isUnknownPath = (text: string): boolean => text.startsWith("unknown path")
