/** The clusters and nodes of every release after a clean stop, and the killed ones that CI leaves out. */
import { testClusters } from "./releasedCluster.ts"
import { testNodes } from "./releasedNodes.ts"

testClusters("hunt")
testNodes("hunt")
