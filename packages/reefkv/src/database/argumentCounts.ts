/** How many arguments the methods take, for `checkingSurplus`. */
export const argumentCounts = {
  database: {
    add: 3,
    backup: 2,
    backupStatus: 0,
    flushBackup: 0,
    checkIndexes: 2,
    close: 0,
    downgrade: 2,
    dropIndex: 2,
    expiresIn: 1,
    in: 1,
    indexed: 1,
    live: 2,
    lock: 3,
    restore: 2,
    snapshot: 1,
    total: 1,
    transaction: 2,
    upgrade: 1
  },
  queue: {
    cancel: 1,
    consume: 2,
    counts: 0,
    dead: 0,
    discard: 1,
    discardAll: 0,
    pause: 0,
    repeat: 3,
    repeating: 0,
    resend: 1,
    resendAll: 0,
    resume: 0,
    send: 2,
    status: 0,
    stopRepeating: 1
  },
  queueWriter: { cancel: 1, send: 2 },
  snapshot: { expiresIn: 1, in: 1, total: 1 }
}
