/**
 * Marks the collection that stores a queue's rows. It is a symbol so that it does not appear among a definition's
 * fields, and a global symbol because another copy of the package may have defined the queue.
 */
export const queueRows: unique symbol = Symbol.for("reefkv/queueRows")

/** Returns whether a collection stores the rows of a queue, and is not a collection of the program. */
export const isQueueRows = (definition: object): boolean => queueRows in definition
