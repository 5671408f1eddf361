/**
 * A private network of Linux namespaces: one for the client, with a bridge, and one for each server. It has no route to any other
 * network. The namespaces have no names, so the kernel removes them with their last process, however the benchmark ends.
 */
import { spawnSync } from "node:child_process"
import { readlinkSync } from "node:fs"
import type { Machine } from "../../process/Machine.ts"

/** In the range that RFC 2544 reserves for benchmarks. */
const hostOf = (number: number): string => `198.18.0.${number}`
export const clientMachine: Machine = { host: hostOf(1), before: [] }
/** Its value is the namespace in which the user has started the benchmark. That one is never changed. */
const outerVariable = "BENCH_OUTER_NAMESPACE"
const ownNamespace = (): string => readlinkSync("/proc/self/ns/net")

export const isInOwnNamespace = (): boolean => {
  const outer = process.env[outerVariable]
  return outer?.startsWith("net:") === true && outer !== ownNamespace()
}

/** Throws with the command's output if it fails. */
export const runOn = ({ before }: Machine, command: ReadonlyArray<string>, input = ""): void => {
  const [program, ...rest] = [...before, ...command]
  const { error, status, stderr } = spawnSync(program!, rest, { input, encoding: "utf8" })
  if (status !== 0) throw new Error(`${command.join(" ")}: ${error?.message ?? stderr.trim()}`)
}

/** Runs this program again, with the same arguments, in a new namespace. Returns its exit code. */
export const runInOwnNamespace = async (programs: ReadonlyArray<string>): Promise<number> => {
  const missing = ["unshare", "nsenter", "ip", "nft", ...programs].filter((name) => Bun.which(name) === null)
  if (missing.length > 0) {
    throw new Error(
      `--faults needs Linux and these programs: ${missing.join(", ")}. Debian has them in util-linux, iproute2, nftables and strace`
    )
  }
  const { status, stderr } = spawnSync("unshare", ["--net", "true"], { encoding: "utf8" })
  if (status !== 0)
    throw new Error(`--faults needs the right to make network namespaces; run it as root (${stderr.trim()})`)
  // No proxy can be reached from there, and etcd would send its members' messages to it.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name)))
  const child = Bun.spawn(["unshare", "--net", ...process.argv], {
    stdio: ["ignore", "inherit", "inherit"],
    env: { ...env, [outerVariable]: ownNamespace() }
  })
  process.once("exit", () => child.kill())
  return child.exited
}

/** Call it once, in the benchmark's own namespace, which becomes that of the client. */
export const makeMachines = async (count: number): Promise<ReadonlyArray<Machine>> => {
  const ip = (machine: Machine, ...lines: ReadonlyArray<string>) =>
    runOn(machine, ["ip", "-batch", "-"], lines.join("\n"))
  const bringUp = (machine: Machine, device: string) =>
    ip(machine, "link set lo up", `address add ${machine.host}/24 dev ${device}`, `link set ${device} up`)
  ip(clientMachine, "link add hub type bridge")
  bringUp(clientMachine, "hub")
  const machines: Array<Machine> = []
  for (let i = 0; i < count; i++) {
    // `cat` keeps the namespace until this process ends and so closes its input.
    const holder = Bun.spawn(["unshare", "--net", "sh", "-c", "echo && exec cat"], { stdin: "pipe", stdout: "pipe" })
    holder.unref()
    await holder.stdout.getReader().read()
    holders.push(holder)
    const machine = { host: hostOf(11 + i), before: ["nsenter", `--net=/proc/${holder.pid}/ns/net`] }
    ip(
      clientMachine,
      `link add port${i} type veth peer name eth0 netns ${holder.pid}`,
      `link set port${i} master hub up`
    )
    bringUp(machine, "eth0")
    machines.push(machine)
  }
  return machines
}

/** The garbage collector would close their pipes. */
const holders: Array<unknown> = []
