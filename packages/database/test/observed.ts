import { ReadResult, withRead } from "@reefkv/client"

/** Returns a snapshot or transaction that reports the result of each of its reads, and of the reads of its views. */
export const observed = (view, onRead: (request, found: ReadResult) => void) => {
  const { reader, timestamp } = view
  const own = withRead({ reader, timestamp }, (request, done) =>
    reader.read(request, (outcome) => {
      if (outcome instanceof ReadResult) onRead(request, outcome)
      done(outcome)
    })
  )
  if ("frozenView" in view) own.frozenView = () => observed(view.frozenView(), onRead)
  return new Proxy(view, { get: (_, name) => Reflect.get(Object.hasOwn(own, name) ? own : view, name) })
}
