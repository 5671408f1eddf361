/**
 * Puts or deletes many keys. Such a call is not atomic, but one that is refused for the size of a key or a value should write
 * nothing. Only the stores know their limits, so the items that exceed the default ones are sent first.
 */
import { Effect } from "effect"
import { KvError, nothingWritten } from "../KvError.ts"
import type { RegionReply } from "../routing/Command.ts"
import type { KeyItem } from "../routing/keys.ts"
import { type Batch, type BatchRunner, runBatch } from "../routing/runBatch.ts"

/** The defaults of the stores. With API version V2 four bytes of a key are its prefix. */
const usualKeyBytesMax = 4_092
const usualValueBytesMax = 6 * 1024 * 1024

const largest = <Item>(items: ReadonlyArray<Item>, bytesOf: (item: Item) => number, above: number): Array<Item> => {
  let found: Array<Item> = []
  let most = above
  for (const item of items) {
    if (bytesOf(item) <= most) continue
    most = bytesOf(item)
    found = [item]
  }
  return found
}

/** The store's refusal is about one request of the call. */
const partly = (error: KvError): KvError =>
  error.message.endsWith(nothingWritten)
    ? new KvError({
        reason: error.reason,
        message: `${error.message.slice(0, -nothingWritten.length)}; other entries of the call may have been written`
      })
    : error

export const writeBatch = <Reply extends RegionReply, Item extends KeyItem>(
  parts: BatchRunner,
  { deadlineMs, items, make }: Pick<Batch<Reply, Item>, "deadlineMs" | "items" | "make">
): Effect.Effect<void, KvError> => {
  const run = (some: ReadonlyArray<Item>) =>
    runBatch(parts, { items: some, deadlineMs, make, onReply: () => undefined, shrink: false })
  if (items.length <= 1) return run(items)
  const [first, ...others] = [
    ...largest(items, ({ value }) => value?.length ?? 0, usualValueBytesMax),
    ...largest(items, ({ key }) => key.length, usualKeyBytesMax)
  ]
  // All items, so that a later entry of the same key still replaces an earlier one.
  const all = Effect.mapError(others.length === 0 ? run(items) : Effect.andThen(run(others), run(items)), partly)
  return first === undefined ? all : Effect.andThen(run([first]), all)
}
