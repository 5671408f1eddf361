/** The client's suites, over gRPC through the front. A test fails if the front has seen a forbidden request. */
import { afterEach, describe } from "bun:test"
import { connect } from "../../src/facade/connect.ts"
import { kvSuite, type Opened } from "../kvSuite.ts"
import { serializableSuite } from "../serializableSuite.ts"
import { txnSuite } from "../txnSuite.ts"
import type { TikvVersion } from "./Behaviour.ts"
import { splitting } from "./splitting.ts"
import { startTikv } from "./startTikv.ts"

export const testSuites = (apiVersion: TikvVersion, stores: number): void =>
  describe(`TiKV of API ${apiVersion}`, () => {
    let tikv: Awaited<ReturnType<typeof startTikv>>
    const open = async (): Promise<Opened> => {
      tikv = await startTikv({ apiVersion, stores })
      return { kv: await connect(tikv.address, apiVersion === "V2" ? { apiVersion } : {}), cleanUp: tikv.close }
    }
    afterEach(() => tikv.assertNothingForbidden())

    kvSuite("raw keys", open, { hasTtls: apiVersion !== "V1" })
    if (apiVersion === "V1TTL") return
    txnSuite("regions that split", async () => {
      const opened = await open()
      tikv.intercept(splitting(tikv))
      return opened
    })
    // A scan that is not awaited can only finish in its first region.
    serializableSuite("one region", open)
  })
