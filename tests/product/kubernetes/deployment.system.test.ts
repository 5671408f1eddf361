/** The manifests, played with processes. long.hunt.test.ts has all steps for both. */
import { testPlay } from "./played.ts"

testPlay({ manifest: "nodes", steps: ["deploy", "scale to 5", "scale to 3", "replace volumes"], dnsLagMs: 500 })
testPlay({ manifest: "application", steps: ["deploy"], dnsLagMs: 500 })
