import { KEYSPACE_ID_DEFAULT, KEYSPACE_ID_NONE } from "./keys/codec.ts"

/**
 * Returns the name of the scheduler's record that marks an unfinished restore. A restore creates it before its first
 * write, and removes it after its last check. Each keyspace has its own record, because keyspaces are restored
 * separately. The record of the default keyspace is that of the whole cluster.
 */
export const restoreRecordName = (keyspaceId = KEYSPACE_ID_DEFAULT): string =>
  keyspaceId === KEYSPACE_ID_DEFAULT || keyspaceId === KEYSPACE_ID_NONE ? "restore" : `keyspace/${keyspaceId}/restore`
