/** better-auth's published suites for adapters, with the built package. */
import * as suites from "@better-auth/test-utils/adapter"
import { open } from "reefkv"
import { reefkvAdapter } from "reefkv/better-auth"

let db = await open()

const { execute } = await suites.testAdapter({
  adapter: () => reefkvAdapter(db),
  // The suites change the type of ids and reuse the names of models. So a migration starts empty, as it does for the SQL adapters.
  runMigrations: async () => {
    await db.close()
    db = await open()
  },
  overrideBetterAuthOptions: (options) => ({ ...options, telemetry: { enabled: false } }),
  tests: [
    suites.normalTestSuite(),
    suites.transactionsTestSuite(),
    suites.authFlowTestSuite(),
    suites.caseInsensitiveTestSuite(),
    // Each of these repeats the normal suite with one other option.
    ...(process.env.WITH_VARIANTS ? [suites.joinsTestSuite(), suites.uuidTestSuite(), suites.numberIdTestSuite()] : [])
  ],
  onFinish: () => db.close()
})
execute()
