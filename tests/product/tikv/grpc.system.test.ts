/** Collections over gRPC, through a front with TiKV's default API version. */
import { testOnTikv } from "./target.ts"

testOnTikv(["../../packages/database/test/collections/collections"])
