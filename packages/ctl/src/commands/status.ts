/** `status`: first what is wrong and what to do next, then the stores, the regions and a group of schedulers in a line each. */
import { terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import type { ClusterHealth } from "../pdFormats.ts"
import { pdApi, print } from "../root.ts"
import { bytesText, plural } from "../units.ts"

/** Ids in one line; the rest is counted. `--json` has up to 100. */
const idsMax = 10

const idsText = (ids: ReadonlyArray<number>): string => {
  const rest = ids.length - idsMax
  return `${ids.slice(0, idsMax).join(", ")}${rest > 0 ? ` and ${rest} more` : ""}`
}

const problemLines = ({ advice, region_ids, severity, text }: ClusterHealth["problems"][number]) => [
  `${severity === "critical" ? "CRITICAL" : "warning "}  ${terminalLine(text)}`,
  `          ${terminalLine(advice)}`,
  ...(region_ids.length === 0
    ? []
    : [`          ${region_ids.length === 1 ? "region" : "regions"} ${idsText(region_ids)}`])
]

const memberLines = (members: NonNullable<ClusterHealth["schedulers"]>): ReadonlyArray<string> => {
  if (members.length < 2) return []
  const texts = members.map(({ is_silent, name, role }) => `${name} ${role}${is_silent ? " (silent)" : ""}`)
  return [`members   ${terminalLine(texts.join(", "))}`]
}

const show = ({ is_well, problems, regions, schedulers = [], stores }: ClusterHealth): string => {
  const silent = stores.count - stores.alive
  const storeParts = [
    `${stores.alive} of ${stores.count} send heartbeats`,
    ...(stores.leaving === 0 ? [] : [`${stores.leaving} being removed`]),
    `${bytesText(stores.available_bytes)} of ${bytesText(stores.capacity_bytes)} free`
  ]
  const regionParts = [
    `${regions.count}`,
    `about ${plural(regions.keys, "key")} in ${bytesText(regions.bytes)} (estimated)`,
    `${plural(regions.replicas_wanted, "replica")} of each wanted`,
    ...(regions.operators === 0 ? [] : [`${regions.operators} being changed`])
  ]
  return [
    ...(is_well ? ["All is well."] : []),
    ...problems.flatMap(problemLines),
    "",
    `stores    ${stores.count === 0 ? "none" : storeParts.join(", ")}`,
    `regions   ${regionParts.join(", ")}${silent > 0 ? " (as last reported)" : ""}`,
    ...memberLines(schedulers)
  ].join("\n")
}

export const status = Command.make(
  "status",
  {},
  Effect.fnUntraced(function* () {
    const health = yield* (yield* pdApi).health
    yield* print(health, () => show(health))
    if (!health.is_well) return yield* new CtlError({ message: "" })
  })
).pipe(
  Command.withDescription(
    "What is wrong and what to do next. Exits with 0 if all is well, even if one machine is indispensable; 1 if not; 3 without an answer"
  )
)
