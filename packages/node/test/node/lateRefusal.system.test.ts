/** A node whose peers do not answer its first check opens its files and waits. The peers can still refuse it afterwards. */
import { expect, test } from "bun:test"
import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { Effect, Fiber, Logger } from "effect"
import { startNode } from "../../src/node/startNode.ts"
import { awaitCondition } from "../../src/testing/awaitCondition.ts"
import { freeAddresses } from "../../src/testing/freeAddresses.ts"
import { makeWorkplace } from "../../src/testing/TestCluster.ts"

/** The node runs until it fails or is disposed of. */
const runNode = (directory: string, host: string, peers: ReadonlyArray<string>) => {
  const fiber = startNode({ directory, host, peers }).pipe(
    Effect.flatMap(({ failed }) => failed),
    Effect.scoped,
    Effect.flip,
    Effect.provide(Logger.layer([])),
    Effect.runFork
  )
  return {
    error: () => Effect.runPromise(Fiber.join(fiber)),
    [Symbol.asyncDispose]: () => Effect.runPromise(Fiber.interrupt(fiber))
  }
}

test("a new node that is refused after it has opened its files leaves nothing in its directory", async () => {
  await using workplace = makeWorkplace()
  const [first, second, wrong, absent] = freeAddresses(4)
  const directoryOf = (name: string) => join(workplace.directory, name)
  await using refused = runNode(directoryOf("wrong"), wrong, [first, wrong, absent])
  await awaitCondition("the files are open", () => existsSync(directoryOf("wrong/scheduler/data.db")) || undefined)

  await using _first = runNode(directoryOf("first"), first, [first, second, wrong])
  await using _second = runNode(directoryOf("second"), second, [first, second, wrong])
  expect(String(await refused.error())).toContain("the initial members differ")
  expect(readdirSync(directoryOf("wrong"))).toEqual([])
})
