import { expect, test } from "bun:test"
import { join } from "node:path"

test("jobs: each invoice is paid once, and the one that cannot be paid is a dead letter", async () => {
  const program = Bun.spawn([process.execPath, join(import.meta.dir, "../jobs.ts")], { stdout: "pipe" })
  let output = ""
  let isStopped = false
  for await (const part of program.stdout.pipeThrough(new TextDecoderStream())) {
    output += part
    const isDone = ["Ada has paid", "Bob has paid", "invoice 3, attempt 3"].every((line) => output.includes(line))
    if (isDone && !isStopped) program.kill("SIGINT")
    isStopped ||= isDone
  }
  expect(await program.exited).toBe(0)
  expect(output.match(/has paid/g)).toHaveLength(2)
  expect(output).toContain("invoice 2, attempt 1: Error: the bank is busy\n")
  expect(output).toContain("invoice 3 failed: Error: there is no such account\n")
  expect(output).toContain("income: 800; open: Eve\n")
})
