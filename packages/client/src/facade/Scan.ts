/** Scans as async iterables. */

import { Stream } from "effect"
import { toText } from "../contract/Bytes.ts"
import type { KvError } from "../contract/KvError.ts"
import type { Entry } from "../contract/options.ts"
import type { AwaitedCalls } from "./AwaitedCalls.ts"
import type { Scan } from "./ByteStore.ts"
import { hold, run } from "./idle.ts"
import { localProcess } from "./localProcess.ts"
import { refusingJson, unreadLoop } from "./refusingJson.ts"
import { checkSurplus } from "./surplusArguments.ts"

const scanPrototype = refusingJson("its toArray()")

/** `awaited` belongs to the program's transaction that scans. */
export const scanOf = (stream: Stream.Stream<Entry, KvError>, awaited?: AwaitedCalls): Scan => {
  const loopOf = <A>(items: Stream.Stream<A, KvError>) =>
    unreadLoop({ [Symbol.asyncIterator]: () => iterate(items, awaited) })
  const scan: Scan = {
    [Symbol.asyncIterator]: () => iterate(stream, awaited),
    strings: () => loopOf(Stream.map(stream, ([key, value]) => [toText(key), toText(value)] as const)),
    pages: () => loopOf(Stream.chunks(stream)),
    toArray: (...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("scan.toArray", 0, surplus)
      const entries = run(Stream.runCollect(stream))
      return awaited?.during(entries) ?? entries
    }
  }
  return Object.setPrototypeOf(scan, scanPrototype)
}

const iterate = <A>(stream: Stream.Stream<A, KvError>, awaited?: AwaitedCalls): AsyncIterator<A> => {
  const iterator = Stream.toAsyncIterableWith(stream, localProcess.context)[Symbol.asyncIterator]()
  const stop = iterator.return?.bind(iterator)
  const calls = awaited?.forIterator()
  // Run the calls one at a time, because Effect's iterator would return the same item to overlapping calls.
  let last: Promise<unknown> | undefined
  const next = (): Promise<IteratorResult<A>> => {
    const pull = () => iterator.next()
    const item = last === undefined ? pull() : last.then(pull, pull)
    last = item
    return calls?.during(hold(item)) ?? hold(item)
  }
  if (stop === undefined) return { next }
  return {
    next,
    return: () => {
      calls?.close()
      return hold(stop())
    }
  }
}
