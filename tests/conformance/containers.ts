/**
 * `bun run conformance containers`: builds the image of deploy/Dockerfile, runs the container that docs/guide/test.md starts for the
 * tests of a Go project, and the cluster of deploy/compose.yaml. Each line that it prints is a check.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { commandsOf, runCommands, writeProject } from "./guide/readGuide.ts"

const root = join(import.meta.dir, "../..")
const compose = ["compose", "--file", "deploy/compose.yaml"]
/** Until the containers of the compose file can do their work. */
const attemptsMax = 60
const pauseMs = 1_000

const docker = async (...args: ReadonlyArray<string>) => {
  const child = Bun.spawn(["docker", ...args], { cwd: root, stdout: "pipe", stderr: "pipe" })
  const [output, errors] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()])
  return { isGood: (await child.exited) === 0, output: output.trim(), errors }
}

/** Undefined if no engine answers. */
export const runContainers = async (): Promise<{ readonly passed: number; readonly failed: number } | undefined> => {
  if (Bun.which("docker") === null || !(await docker("info")).isGood) return undefined
  let passed = 0
  let failed = 0
  const check = (isGood: boolean, what: string, details = ""): void => {
    if (isGood) passed++
    else failed++
    console.log(`${isGood ? "ok  " : "FAIL"} ${what}${isGood ? "" : `\n${details}`}`)
  }
  const expectOutput = async (expected: string, what: string, ...args: ReadonlyArray<string>) => {
    const { errors, output } = await docker(...args)
    check(output === expected, what, `expected ${expected}, found ${output}\n${errors}`)
  }
  const ctl = (...args: ReadonlyArray<string>) => [...compose, "run", "--rm", "ctl", ...args]
  const awaitWell = async () => {
    for (let i = 0; i < attemptsMax; i++) {
      if ((await docker(...ctl("status"))).isGood) return
      await Bun.sleep(pauseMs)
    }
  }

  const built = await docker("build", "--file", "deploy/Dockerfile", "--tag", "reefkv", ".")
  check(built.isGood, "the image is built", built.errors)
  if (!built.isGood) return { passed, failed }
  await expectOutput("10001", "it runs without the rights of root", "run", "--rm", "--entrypoint", "id", "reefkv", "-u")

  if (Bun.which("go") !== null) {
    const project = await mkdtemp(join(tmpdir(), "reefkv-container-"))
    await writeProject("go", project)
    check(await runCommands(await commandsOf("docker run "), project), "the tests of a Go project use a container")
    await rm(project, { recursive: true })
  }

  try {
    const started = await docker(...compose, "up", "--detach", "--no-build")
    check(started.isGood, "the compose file starts", started.errors)
    await awaitWell()
    await expectOutput("stored", "a client writes", ...ctl("put", "greeting", "hello"))
    await docker(...compose, "kill", "--signal", "KILL", "node-1")
    await expectOutput("hello", "a client reads while a node is dead", ...ctl("get", "greeting"))
    await docker(...compose, "start", "node-1")
    await awaitWell()
    await docker(...compose, "stop")
    const ended = (await docker(...compose, "ps", "--all", "--format", "{{.ExitCode}}")).output
    check(ended === "0\n0\n0", "all processes end well when they are stopped", ended)
    await docker(...compose, "start")
    await awaitWell()
    await expectOutput("hello", "the data is there after a restart", ...ctl("get", "greeting"))
  } finally {
    await docker(...compose, "down", "--volumes")
  }
  return { passed, failed }
}
