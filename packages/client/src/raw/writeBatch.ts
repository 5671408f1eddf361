/**
 * Puts or deletes many keys. Such a call is not atomic, but if it is refused for the size of a key or a value, it
 * should write nothing. Only the stores know their limits, so the largest key and the largest value are sent first if
 * they exceed the default limits.
 */
import { mapKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { type KeyItem, usualKeyBytesMax } from "../contract/keys.ts"
import { partlyWritten } from "../contract/partlyWritten.ts"
import type { RegionReply } from "../routing/Command.ts"
import { type Batch, type BatchRunner, runBatch } from "../routing/runBatch.ts"

/** The stores' default limit for the size of a value. */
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

export const writeBatch = <Reply extends RegionReply, Item extends KeyItem>(
  parts: BatchRunner,
  { deadlineMs, items: given, make }: Pick<Batch<Reply, Item>, "deadlineMs" | "items" | "make">
): Effect.Effect<void, KvError> => {
  // Track whether any request may have written. An error concerns only one request, while others may have succeeded or
  // still be in flight.
  let mayHaveWritten = false
  const onWritten = (): undefined => {
    mayHaveWritten = true
  }
  let confirmed = 0
  const onReply: Batch<Reply, Item>["onReply"] = (_reply, _region, taken) => {
    confirmed += taken.length
    return onWritten()
  }
  const makeNoted: typeof make = (group) => {
    const { command, taken } = make(group)
    return { command: { ...command, onUncertain: onWritten }, taken }
  }
  const run = (some: ReadonlyArray<Item>) =>
    runBatch(parts, { items: some, deadlineMs, make: makeNoted, onReply, shrink: false })
  if (given.length <= 1) return run(given)
  // The requests of a call can overtake each other, so only the last entry of a key is sent.
  const items = [...new Map(given.map((item) => [mapKey(item.key), item])).values()]
  const large = new Set([
    ...largest(items, ({ value }) => value?.length ?? 0, usualValueBytesMax),
    ...largest(items, ({ key }) => key.length, usualKeyBytesMax)
  ])
  const [first, ...others] = large
  const rest = first === undefined ? items : items.filter((item) => !large.has(item))
  const all = others.length === 0 ? run(rest) : Effect.andThen(run(others), run(rest))
  return Effect.mapError(first === undefined ? all : Effect.andThen(run([first]), all), (error) =>
    mayHaveWritten ? partlyWritten(error, "other entries of the call may have been written", confirmed) : error
  )
}
