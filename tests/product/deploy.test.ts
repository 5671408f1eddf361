/** The rules of systemd and Compose for the files in deploy/. executable.system.test.ts runs their commands. */
import { expect, test } from "bun:test"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"

const deploy = join(import.meta.dir, "../../deploy")
const filesLike = (name: RegExp) => readdirSync(deploy).filter((one) => name.test(one))
const read = (name: string) => readFileSync(join(deploy, name), "utf8")

test.each(filesLike(/\.service$/))("systemd never gives up restarting %s", (name) => {
  const section = read(name)
    .split(/^\[/m)
    .find((text) => text.startsWith("Unit]"))
  expect(section).toMatch(/^StartLimitIntervalSec=0$/m)
})

test.each(filesLike(/^compose.*\.yaml$/))("one service of %s builds the image, and none pulls it", (name) => {
  const services = Object.values(Bun.YAML.parse(read(name)).services)
  // A service with a profile would not be built by `up`.
  expect(services.filter(({ build, profiles }) => build && !profiles)).toHaveLength(1)
  for (const service of services) expect(service).toMatchObject({ image: "reefkv", pull_policy: "never" })
})

test.each(filesLike(/^compose.*\.yaml$/))("`run ctl` with %s builds a missing image", (name) => {
  expect(Bun.YAML.parse(read(name)).services.ctl.build).toEqual({ context: "..", dockerfile: "deploy/Dockerfile" })
})

test.each(filesLike(/\.service$/))("%s stops at invalid settings, and can read a renewed key", (name) => {
  expect(read(name)).toMatch(/^RestartPreventExitStatus=2\b/m)
  expect(read(name)).toMatch(/^SupplementaryGroups=reefkv-tls$/m)
  expect(read(name)).not.toMatch(/^#?LoadCredential/m)
})

test.each(filesLike(/\.service$/))("%s starts with certificates", (name) => {
  expect(read(name).match(/(?<=^Environment=REEFKV_SECURITY_)\w+/gm)).toEqual(["CA_PATH", "CERT_PATH", "KEY_PATH"])
})

// The system tests replace the addresses with loopback, where a missing flag would not show.
test.each(filesLike(/^compose.*\.yaml$/))("each server of %s may start without certificates", (name) => {
  const commands = Object.values(Bun.YAML.parse(read(name)).services).flatMap(({ command }) => command ?? [])
  expect(commands.length).toBeGreaterThan(2)
  for (const command of commands) expect(command.split(/\s+/)).toContain("--insecure")
})

test("the image's command may start without certificates", () => {
  expect(JSON.parse(/^CMD (.*)$/m.exec(read("Dockerfile"))[1])).toContain("--insecure")
})
