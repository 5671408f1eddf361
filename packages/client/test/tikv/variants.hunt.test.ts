import { testSuites } from "./testSuites.ts"

testSuites("V1TTL", 1)
testSuites("V2", 3)
