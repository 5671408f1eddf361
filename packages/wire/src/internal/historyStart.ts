import { KEYSPACE_ID_DEFAULT } from "../keys/codec.ts"

/** The name of the scheduler's record with the timestamp at which the last restore into the keyspace ended, in decimal digits. */
export const historyStartName = (keyspaceId: number = KEYSPACE_ID_DEFAULT): string =>
  `keyspace/${keyspaceId}/history-start`
