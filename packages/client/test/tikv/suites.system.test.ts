import { testSuites } from "./testSuites.ts"

testSuites("V1", 1)
