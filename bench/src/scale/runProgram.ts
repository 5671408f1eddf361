/** Starts program.ts, and reads its reports. */
import { join } from "node:path"
import { type RealProcess, spawnProcess } from "@reefkv/node/testing"
import type { Report, Task } from "./program.ts"

export const startProgram = (task: Task): RealProcess =>
  spawnProcess({ name: task.role, main: join(import.meta.dir, "program.ts"), args: [JSON.stringify(task)] })

export const reportsOf = <Type extends Report["type"]>(programs: ReadonlyArray<RealProcess>, type: Type) =>
  programs
    .flatMap(({ lines }) => lines.filter(({ from }) => from === "stdout"))
    .map(({ text }): Report => JSON.parse(text))
    .filter((report): report is Extract<Report, { type: Type }> => report.type === type)

/** Runs a task that ends by itself, and returns its duration and CPU time. */
export const costOf = async (task: Task): Promise<{ readonly cpuSeconds: number; readonly seconds: number }> => {
  const program = startProgram(task)
  const { code, signal, stderr } = await program.ended
  const [cost] = reportsOf([program], "cost")
  if (code !== 0 || cost === undefined) throw new Error(`${task.role} ended with ${signal ?? code}:\n${stderr}`)
  return { cpuSeconds: cost.cpuSeconds, seconds: cost.seconds }
}
