import { expect, test } from "bun:test"
import type { Call } from "@reefkv/rpc"
import { Option, Tracer } from "effect"
import { RequestTraces, tracesPerSecondMax } from "../../src/store/tikv/RequestTraces.ts"

const traceId = "0af7651916cd43dd8448eb211c80319c"
const parentId = "b7ad6b7169203331"
const callWith = (traceparent: string | undefined): Call => ({
  path: "/tikvpb.Tikv/RawPut",
  peer: "",
  certificateName: undefined,
  metadata: (name) => (name === "traceparent" ? traceparent : undefined),
  deadlineEpochMs: undefined
})
const traced = callWith(`00-${traceId}-${parentId}-01`)

const makeTraces = () => {
  const spans: Array<Tracer.NativeSpan> = []
  const tracer = Tracer.make({
    span: (options) => {
      const span = new Tracer.NativeSpan(options)
      spans.push(span)
      return span
    }
  })
  const clock = { seconds: 1_000, ms: 0 }
  const clocks = { nowSeconds: () => clock.seconds, monotonicMs: () => clock.ms }
  return { clock, spans, traces: new RequestTraces(tracer, clocks, () => 1_000_000 + clock.ms) }
}

test("only requests with a valid and sampled traceparent are traced", () => {
  const { traces } = makeTraces()
  const ignored = [
    undefined,
    "",
    `00-${traceId}-${parentId}-00`,
    `01-${traceId}-${parentId}-01`,
    `00-${traceId.slice(1)}-${parentId}-01`,
    `00-${traceId.toUpperCase()}-${parentId}-01`
  ]
  expect(ignored.map((header) => traces.begin(callWith(header)))).toEqual(ignored.map(() => undefined))
  expect(traces.begin(traced)?.parent).toMatchObject({ traceId, spanId: parentId })
})

test("in each second only a bounded number of requests is traced", () => {
  const { clock, traces } = makeTraces()
  const begun = () => Array.from({ length: tracesPerSecondMax + 5 }, () => traces.begin(traced)).filter(Boolean).length
  expect(begun()).toBe(tracesPerSecondMax)
  clock.seconds++
  expect(begun()).toBe(tracesPerSecondMax)
})

test("the steps follow each other below the request, and steps that were not made have no span", () => {
  const { clock, spans, traces } = makeTraces()
  const trace = traces.begin(traced)!
  Object.assign(trace.write, { appendMs: 12, appendedMs: 15, appliedMs: 20 })
  clock.ms = 21
  traces.end(trace, "raw_put", 10)
  const timesOf = ({ status }: Tracer.NativeSpan) =>
    status._tag === "Ended"
      ? [status.startTime, status.endTime].map((time) => Number(time / 1_000_000n) - 1_000_000)
      : []
  expect(spans.map((span) => [span.name, ...timesOf(span)])).toEqual([
    ["raw_put", 10, 21],
    ["propose", 10, 12],
    ["sync", 12, 15],
    ["apply", 15, 20]
  ])
  expect(spans.map(({ parent }) => Option.getOrUndefined(parent)?.spanId)).toEqual([
    parentId,
    ...spans.slice(1).map(() => spans[0]?.spanId)
  ])
})
