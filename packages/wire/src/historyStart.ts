import { KEYSPACE_ID_DEFAULT } from "./keys/codec.ts"

/**
 * Returns the name of the scheduler's record that holds the start of a keyspace's history. The record's value is the
 * timestamp at which the last restore into the keyspace ended, in decimal digits.
 */
export const historyStartName = (keyspaceId: number = KEYSPACE_ID_DEFAULT): string =>
  `keyspace/${keyspaceId}/history-start`
