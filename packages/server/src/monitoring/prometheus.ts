/** Writes metrics in Prometheus text format, version 0.0.4. */
import type { Histogram } from "@reefkv/core"

export const PROMETHEUS_TYPE = "text/plain; version=0.0.4; charset=utf-8"

interface Labels {
  readonly [name: string]: string | number
}

export interface Sample {
  readonly labels?: Labels
  readonly value: number
}
export interface HistogramSample {
  readonly labels?: Labels
  readonly value: Histogram
}
export type Family =
  | {
      readonly name: string
      readonly type: "gauge" | "counter"
      readonly help: string
      readonly samples: ReadonlyArray<Sample>
    }
  | {
      readonly name: string
      readonly type: "histogram"
      readonly help: string
      readonly samples: ReadonlyArray<HistogramSample>
    }

export const gauge = (name: string, help: string, samples: ReadonlyArray<Sample> | number): Family => ({
  name,
  type: "gauge",
  help,
  samples: typeof samples === "number" ? [{ value: samples }] : samples
})

export const counter = (name: string, help: string, samples: ReadonlyArray<Sample> | number): Family => ({
  name,
  type: "counter",
  help,
  samples: typeof samples === "number" ? [{ value: samples }] : samples
})

/** A histogram of durations. The Prometheus text shows them in seconds. */
export const histogram = (name: string, help: string, samples: ReadonlyArray<HistogramSample> | Histogram): Family => ({
  name,
  type: "histogram",
  help,
  samples: "counts" in samples ? [{ value: samples }] : samples
})

/** Returns one sample per entry, with the entry's name as the value of `label`. */
export const byLabel = (label: string, values: Iterable<readonly [string, number]>): ReadonlyArray<Sample> =>
  [...values].map(([name, value]) => ({ labels: { [label]: name }, value }))

const escape = (value: string): string => value.replace(/\\/g, "\\\\").replace(/"/g, '\\"').replace(/\n/g, "\\n")

const line = (name: string, labels: Labels, value: number): string => {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escape(String(text))}"`)
  return `${name}${pairs.length === 0 ? "" : `{${pairs.join(",")}}`} ${value}`
}

/** Buckets are cumulative in the text. */
const histogramLines = (name: string, { labels = {}, value }: HistogramSample): ReadonlyArray<string> => {
  const lines: Array<string> = []
  let total = 0
  for (const [i, count] of value.counts.entries()) {
    total += count
    const bound = i === value.counts.length - 1 ? "+Inf" : secondsOf(value.firstMs * 2 ** i)
    lines.push(line(`${name}_bucket`, { ...labels, le: bound }, total))
  }
  return [...lines, line(`${name}_sum`, labels, secondsOf(value.sumMs)), line(`${name}_count`, labels, total)]
}

/** Rounded to nanoseconds, so that bounds are written as 0.00002 and not as 0.000020000000000000002. */
const secondsOf = (ms: number): number => Number((ms / 1_000).toFixed(9))

const linesOf = (family: Family): ReadonlyArray<string> =>
  family.type === "histogram"
    ? family.samples.flatMap((sample) => histogramLines(family.name, sample))
    : family.samples.map(({ labels = {}, value }) => line(family.name, labels, value))

/** A family without samples is omitted. */
export const prometheusText = (families: ReadonlyArray<Family>): string =>
  families
    .filter(({ samples }) => samples.length > 0)
    .map((family) => {
      const { help, name, type } = family
      return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${linesOf(family).join("\n")}\n`
    })
    .join("")
