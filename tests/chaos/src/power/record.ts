/** Runs the steps of a scenario under strace. */
import { createReadStream, mkdirSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { Disk } from "./disk/Disk.ts"
import { type DiskEvent, kindOf } from "./disk/DiskEvent.ts"
import { scenarioNamed } from "./scenarios/all.ts"
import type { Sandbox } from "./scenarios/Scenario.ts"
import { strace, TraceReader } from "./strace.ts"
import { type Acks, acksFileOf, runTask } from "./Task.ts"

/** The disk and the acknowledgements are those before the first event. */
export interface Recording {
  readonly disk: Disk
  readonly acks: Acks
  readonly events: ReadonlyArray<DiskEvent>
}

/** The mount exists only for this command, so the files are copied in and out. */
const onVolume = (size: string, root: string): ReadonlyArray<string> => {
  const script = `r=$1; shift; cp -a "$r" "$r.in"; mount -t tmpfs -o size=${size} none "$r"; cp -a "$r.in/." "$r"
    "$@"; cp -a "$r" "$r.out"; umount "$r"; rm -r "$r" "$r.in"; mv "$r.out" "$r"`
  return ["unshare", "--map-root-user", "--mount", "sh", "-ec", script, "sh", root]
}

const runSetup = async (scenario: string, sandbox: Sandbox): Promise<Acks> => {
  await runTask({ scenario, sandbox, part: "setup" })
  const acks: Acks = {}
  for (const [, name = "", number] of readFileSync(acksFileOf(sandbox), "utf8").matchAll(/(\S+) (\d+)/g)) {
    acks[name] = Math.max(acks[name] ?? 0, Number(number))
  }
  return acks
}

export const record = async (scenario: string, sandbox: Sandbox): Promise<Recording> => {
  const { inject, reaches = /^ack/, setup, steps, volume } = scenarioNamed(scenario)
  const { home, root } = sandbox
  mkdirSync(root)
  const acks = setup === undefined ? {} : await runSetup(scenario, sandbox)
  const [disk, replayed] = [new Disk(root), new Disk(root)]
  const trace = join(home, "trace")
  const reader = new TraceReader(root, acksFileOf(sandbox))
  for (const part of steps.keys()) {
    await runTask({ scenario, sandbox, part }, [
      ...(volume === undefined ? [] : onVolume(volume, root)),
      ...strace(trace),
      ...(inject === undefined || part > 0 ? [] : [`--inject=${inject}`])
    ])
    const input = createReadStream(trace, { encoding: "latin1", highWaterMark: 4 * 1024 * 1024 })
    for await (const line of createInterface({ input })) reader.read(line)
    rmSync(trace)
  }
  const { events } = reader
  // This finds a program that changes its files by a call that is not traced.
  for (const event of events) replayed.apply(event)
  const wrong = replayed.differencesFrom(root)
  if (wrong.length > 0) throw new Error(`the record differs from the real files: ${wrong.join(", ")}`)
  if (!events.some((event) => reaches.test(kindOf(event)))) throw new Error(`the record has no event ${reaches}`)
  rmSync(root, { recursive: true })
  return { disk, acks, events }
}
