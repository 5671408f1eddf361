/** The manifests, played with processes. long.hunt.test.ts has all steps for both. */

import { ciOrHunt } from "../../../scripts/sample.ts"
import { testPlay } from "./played.ts"

testPlay({ manifest: "nodes", steps: ["deploy", "scale to 5", "scale to 3", "replace volumes"], dnsLagMs: 500 })
testPlay({ manifest: "application", steps: ciOrHunt([], ["deploy"]), dnsLagMs: 500 })
