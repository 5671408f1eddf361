/** The engine in memory, except that `getMany` finds nothing. */
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect } from "effect"

const openEngine = () => {
  const engine = makeMemoryEngine()
  engine.latest.getMany = (_, keys) => keys.map(() => undefined)
  return Effect.succeed(engine)
}

export const engineFactory = { kind: "forgetful", durable: false, openEngine }
