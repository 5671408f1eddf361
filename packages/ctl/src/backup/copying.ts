/** Flags and output helpers that the commands `backup` and `restore` share. */
import { terminalLine } from "@reefkv/wire"
import { Flag } from "effect/cli"
import { countFlag } from "../flags.ts"
import { Progress } from "../Progress.ts"

export const jobs = countFlag("jobs", 1, 64).pipe(
  Flag.withDescription(
    "The number of regions that are copied at the same time. More jobs are faster, but slow down other clients"
  ),
  Flag.withDefault(4)
)

export const progressOf = (label: string): Progress => new Progress(label)

export const leftOutLines = (leftOut: ReadonlyArray<string>): string =>
  leftOut.map((text) => `\nLeft out: ${terminalLine(text)}`).join("")
