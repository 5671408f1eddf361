import type { Migrations } from "../../schemas/migrations/upgraded.ts"

/**
 * Marks the collection that stores a queue's rows, and holds the migrations of its messages. It is a symbol so that it
 * does not appear among a definition's fields, and a global symbol because another copy of the package may have defined
 * the queue.
 */
export const queueRows: unique symbol = Symbol.for("reefkv/queueRows")

/** Returns whether a collection stores the rows of a queue, and is not a collection of the program. */
export const isQueueRows = (definition: object): boolean => queueRows in definition

/** Returns the migrations of a collection's rows, or of a queue's messages. */
export const migrationsOfRows = (definition: {
  readonly migrations: Migrations
  readonly [queueRows]?: Migrations | true
}): Migrations => {
  const ofMessages = definition[queueRows]
  // The mark is `true` if release 0.14 has defined the queue.
  return ofMessages === undefined || ofMessages === true ? definition.migrations : ofMessages
}
