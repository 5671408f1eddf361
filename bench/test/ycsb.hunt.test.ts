/** Part of the hunt, because it downloads and compiles go-ycsb. */
import { expect, test } from "bun:test"
import { runTiny, timeoutMs } from "./runTiny.ts"

test.skipIf(Bun.which("go") === null)(
  "each of go-ycsb's three drivers loads and reads",
  async () => {
    const { results } = (await runTiny(["ycsb"])).json.ycsb
    expect(results.map(({ failed, opsPerSecond }) => [failed, opsPerSecond > 0])).toEqual(Array(6).fill([0, true]))
  },
  timeoutMs
)
