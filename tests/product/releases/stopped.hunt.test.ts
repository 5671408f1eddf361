/** The clusters and nodes of every release after a clean stop. CI opens those that were killed. */
import { testClusters } from "./releasedCluster.ts"
import { testNodes } from "./releasedNodes.ts"

testClusters("stopped")
testNodes("stopped")
