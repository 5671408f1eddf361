/**
 * Chooses the schema version in which messages are sent, if the queue has reversible migrations. Each message carries
 * its own version, so senders of all versions can share a queue. The queue's stored shape only tells newer senders
 * which version to use.
 */
import type { Shapes } from "../../collections/shapes/shapes.ts"
import { olderForm } from "../../schemas/migrations/olderForm.ts"
import { oldestVersionOf, type Versioned } from "../../schemas/migrations/upgraded.ts"

export interface VersionedQueue extends Versioned {
  readonly name: string
}

export interface MessageForm {
  readonly value: unknown
  /** The schema version of the value. Absent if it is 0. */
  readonly version?: number
}

/**
 * Converts an output of the queue's schema to the version in which messages are sent. Throws CollectionError if that
 * version cannot hold the value.
 */
export const messageForm = async (shapes: Shapes, queue: VersionedQueue, output: unknown): Promise<MessageForm> => {
  const { length: newest } = queue.migrations
  const oldest = oldestVersionOf(queue.migrations)
  const agreed = oldest === newest ? newest : ((await shapes.find(queue.name))?.stored.messageVersion ?? 0)
  return formOf(queue, output, Math.min(Math.max(agreed, oldest), newest))
}

export const formOf = async (queue: VersionedQueue, output: unknown, version: number): Promise<MessageForm> => {
  const isNewest = version === queue.migrations.length
  const value = isNewest ? output : await olderForm(queue, output, version, { collection: queue.name })
  return version === 0 ? { value } : { value, version }
}
