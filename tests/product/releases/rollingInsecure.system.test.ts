/** The section "A cluster without TLS" of docs/guide/upgrade.md, and its rollback. See runningCluster.ts. */
import { expect, test } from "bun:test"
import { directoryBytes } from "@reefkv/node/testing"
import { previousRelease } from "./checkout.ts"
import { cannotRun, machines, startRelease } from "./runningCluster.ts"

// Later releases have the flag, so their upgrade needs no such step.
test.skipIf(cannotRun || previousRelease.version !== "0.13")(
  "no request fails while an unsecured cluster of 0.13 gets --insecure node by node, and one node goes back",
  async () => {
    await using cluster = await startRelease()
    const { folder, hostOf, serves, start, startOld, stop, untilWell } = cluster
    // The same address with three parts. The system resolves it, but ReefKV does not count it as loopback.
    const exposed = (machine) => ({
      listen: hostOf(machine).replace(/(\d+)\.(\d+)$/, (_, high, low) => `${high * 256 + Number(low)}`)
    })
    await cluster.begin("node", exposed)
    for (const machine of machines) {
      await stop(`node ${machine}`)
      if (machine === 1) {
        const before = directoryBytes(folder("node-1"))
        const refused = start("node", 1, exposed(1))
        await refused.waitForLine(/add --insecure to keep it so/)
        expect(await refused.awaitEnd()).toMatchObject({ code: 2 })
        expect(directoryBytes(folder("node-1"))).toEqual(before)
      }
      await serves(start("node", machine, { ...exposed(machine), insecure: "true" }))
      await untilWell()
    }
    await stop("node 2")
    await serves(startOld("node", 2, exposed(2)))
    await cluster.end()
  },
  300_000
)
