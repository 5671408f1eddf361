/** Upgrades the killed database of an earlier release, which has journals and write-ahead logs. */
import { deepStrictEqual } from "node:assert"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { open } from "../../../../../packages/embedded/src/index.ts"
import { conversionLimits } from "../../../../../packages/engine-sqlite/src/convert/Conversion.ts"
import type { Scenario, Scenarios } from "./Scenario.ts"

/** The samples are not part of this project's types. */
const ofReleases = (name: string) => import(join(import.meta.dirname, "../../../../product/releases", name))

const upgrading = (archive: string): Scenario => ({
  setup: async ({ root }) => {
    using files = await (await ofReleases("archives.ts")).unpack(archive)
    cpSync(join(files.directory, "store"), join(root, "db"), { recursive: true })
  },
  steps: [
    async ({ root }, ack) => {
      conversionLimits.commitBytes = 1
      await using _ = await open(join(root, "db"))
      ack("upgraded")
    }
  ],
  until: "upgraded",
  check: async ({ root }) => {
    const [{ pairsIn }, { rawPairs, txnPairs }] = await Promise.all([
      ofReleases("archives.ts"),
      ofReleases("sample.ts")
    ])
    await using kv = await open(join(root, "db"))
    deepStrictEqual([await pairsIn(kv), await pairsIn(kv.snapshot())], [rawPairs, txnPairs])
  }
})

export const upgrades: Scenarios = {
  killed: upgrading("d6b86d60/embedded-killed"),
  closed: upgrading("d6b86d60/embedded-closed")
}
