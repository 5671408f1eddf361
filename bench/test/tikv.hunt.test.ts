/** Without TiKV on the PATH, the comparisons run on ReefKV alone. */
import { expect, test } from "bun:test"
import { whyNoTikv } from "../../tests/conformance/tikv/TikvCluster.ts"
import { runTiny, timeoutMs } from "./runTiny.ts"

const hasTikv = whyNoTikv() === undefined
const systems = hasTikv ? ["tikv", "sqlite"] : ["sqlite"]

test.each([
  ["split", 5],
  ["idle", 8]
])(
  "%s --systems reports its %d figures for each system",
  async (name, figures) => {
    const { json } = await runTiny([name], "--systems", systems.join(), "--stores=1", "--rounds=1", "--regions=4")
    expect(json[name].results.filter(({ median }) => Number.isFinite(median))).toHaveLength(figures * systems.length)
  },
  timeoutMs
)

test.skipIf(hasTikv)(
  "a missing TiKV is an error that says how to install it",
  async () => {
    expect(await runTiny(["ycsb"], "--systems", "tikv").catch(String)).toMatch(/error: The PATH has no .*tiup install/)
  },
  timeoutMs
)
