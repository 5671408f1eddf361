/** Lets an embedded store answer its feeds as after a restart. The simulator's feedVerdicts.test.ts has real restarts. */
import { spyOn } from "bun:test"
import { Watcher } from "../../packages/client/src/watch/Watcher.ts"
import { InitialScans } from "../../packages/storage/src/feed/InitialScans.ts"

/** Call it before the feeds begin, and `mock.restore` after the test. The result ends all streams. */
export const interruptFeeds = () => {
  const { mock } = spyOn(Watcher.prototype, "streamTo")
  const { attach } = InitialScans.prototype
  const routers = new WeakSet()
  let [restarts, answer] = [0, "kept"]
  spyOn(InitialScans.prototype, "attach").mockImplementation(function (registration) {
    const { router } = this.parts
    if (!routers.has(router)) {
      routers.add(router)
      const { history } = router
      spyOn(router, "history").mockImplementation((regionId) => {
        const { position } = history(regionId)
        return { judge: () => answer, position: () => ({ ...position(), term: position().term + restarts }) }
      })
    }
    return attach.call(this, registration)
  })
  return (verdict: "kept" | "lost" | "unknown"): void => {
    restarts++
    answer = verdict
    for (const watcher of new Set(mock.contexts)) {
      for (const stream of [...watcher.streams.values()]) {
        watcher.onLost(stream, undefined)
        stream.requests.cancel()
      }
    }
  }
}
