/** The killed nodes of the releases, which also need their journals. stopped.hunt.test.ts opens the others. */
import { testNodes } from "./releasedNodes.ts"

testNodes("system")
