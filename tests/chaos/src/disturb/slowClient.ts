/** Lists the large rows until it is killed. It is a process of its own, because the proxies choose a link by the caller's pid. */
import { connect } from "@reefkv/client"
import { largeRows } from "./Callers.ts"

const hourMs = 3_600_000

const kv = await connect(process.argv.slice(2), { apiVersion: "V2", timeoutMs: hourMs, attemptTimeoutMs: hourMs })
for (;;) for await (const _ of kv.scan(largeRows));
