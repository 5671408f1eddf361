/** One trace of a put: from the client through the store, in the form that OpenTelemetry collectors take. */
import { expect, test } from "bun:test"
import { connect } from "@reefkv/client"
import { awaitCondition } from "../src/testing/awaitCondition.ts"
import { startCluster } from "../src/testing/TestCluster.ts"

interface Span {
  readonly traceId: string
  readonly spanId: string
  readonly parentSpanId?: string
  readonly name: string
  readonly startTimeUnixNano: string
  readonly endTimeUnixNano: string
}
interface Export {
  readonly resourceSpans: ReadonlyArray<{ readonly scopeSpans: ReadonlyArray<{ readonly spans: ReadonlyArray<Span> }> }>
}

const testTimeoutMs = 120_000

test(
  "a traced put has one tree of spans: client, request, propose, sync, replicate, apply",
  async () => {
    const spans: Array<Span> = []
    await using collector = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: async (request) => {
        const { resourceSpans } = (await request.json()) as Export
        spans.push(...resourceSpans.flatMap(({ scopeSpans }) => scopeSpans.flatMap((scope) => scope.spans)))
        return Response.json({})
      }
    })
    const url = `http://127.0.0.1:${collector.port}/v1/traces`
    await using cluster = await startCluster({ stores: 1, engine: "sqlite", storeFlags: { "tracing.endpoint": url } })
    {
      await using kv = await connect(cluster.scheduler.address, { tracing: { url, ratio: 1 } })
      await kv.put("k", "v")
      expect(await kv.getString("k")).toBe("v")
    }
    const put = await awaitCondition("the spans of the put", async () => spans.find(({ name }) => name === "rawPut"))
    const children = (of: Span) => spans.filter(({ parentSpanId }) => parentSpanId === of.spanId)
    // Another attempt can come first, if the store was not ready yet.
    const request = await awaitCondition("the spans of the store", async () =>
      children(put).find((one) => children(one).length > 0)
    )
    expect(request.name).toBe("raw_put")
    const steps = children(request)
    expect(steps.map(({ name }) => name)).toEqual(["propose", "sync", "replicate", "apply"])
    expect(new Set([put, request, ...steps].map(({ traceId }) => traceId)).size).toBe(1)
    // Each step begins where the one before ended.
    for (const [i, step] of steps.entries()) {
      expect(step.startTimeUnixNano).toBe(steps[i - 1]?.endTimeUnixNano ?? request.startTimeUnixNano)
      expect(BigInt(step.endTimeUnixNano)).toBeGreaterThanOrEqual(BigInt(step.startTimeUnixNano))
    }
    const get = spans.find(({ name }) => name === "rawGet")!
    const read = await awaitCondition("the span of the read", async () => children(get).at(-1))
    expect([read.name, children(read).length]).toEqual(["raw_get", 0])
  },
  testTimeoutMs
)
