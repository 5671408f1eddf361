/** The pods' network and DNS. It must run in namespaces of its own (played.ts), because it adds a bridge and covers files in /etc. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { $ } from "bun"

const prefix = "10.244.0"
/** The file is overwritten in place and keeps its length, so that no reader finds it empty. */
const hostsBytes = 2_048

export const makeNetwork = async (folder: string) => {
  if (process.pid !== 1) throw new Error("the played network needs namespaces of its own")
  const hosts = join(folder, "hosts")
  const names = new Map([["localhost", "127.0.0.1"]])
  const write = (flag: string) =>
    writeFileSync(hosts, `${[...names].map(([name, ip]) => `${ip} ${name}\n`).join("")}`.padEnd(hostsBytes, "\n"), {
      flag
    })
  write("w")
  writeFileSync(join(folder, "nsswitch.conf"), "hosts: files\n")
  writeFileSync(join(folder, "resolv.conf"), "nameserver 127.0.0.1\n")
  for (const name of ["hosts", "nsswitch.conf", "resolv.conf"]) await $`mount --bind ${join(folder, name)} /etc/${name}`
  // Without a MAC address of its own, a bridge takes the lowest one of its ports, and each change would cut it off for seconds.
  await $`ip link set lo up && ip link add name pods address 02:00:00:00:00:01 type bridge && ip address add ${prefix}.1/24 dev pods && ip link set pods up`
  let last = 1
  return {
    /** Without an address the name no longer resolves. */
    publish: (name: string, ip: string | undefined): void => {
      if (ip === undefined) names.delete(name)
      else names.set(name, ip)
      write("r+")
    },
    /** A network namespace with an address that was never used. After `close` nothing answers there, not even with a reset. */
    openSandbox: async () => {
      const number = ++last
      const holder = Bun.spawn(["unshare", "--net", "sh", "-c", "echo && exec cat"], { stdin: "pipe" })
      await holder.stdout.getReader().read()
      const [ip, link] = [`${prefix}.${number}`, `pod${number}`]
      const enter = ["nsenter", `--net=/proc/${holder.pid}/ns/net`]
      await $`ip link add name ${link} type veth peer name eth0 netns ${holder.pid} && ip link set ${link} master pods up`
      await $`${enter} sh -c ${`ip link set lo up && ip address add ${ip}/24 dev eth0 && ip link set eth0 up`}`
      const close = async (): Promise<void> => {
        await $`ip link delete ${link}`
        holder.kill()
        await holder.exited
      }
      return { ip, enter, close }
    }
  }
}
export type Network = Awaited<ReturnType<typeof makeNetwork>>
