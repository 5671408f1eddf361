/** Collections over gRPC, through a front with TiKV's default API version. */
import { testOnTikv } from "./target.ts"

testOnTikv(["../../database/test/collections/collections"])
