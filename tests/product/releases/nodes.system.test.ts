/** The killed nodes of every release, which also need their journals. stopped.hunt.test.ts opens the others. */
import { testNodes } from "./releasedNodes.ts"

testNodes("killed")
