import { expect } from "bun:test"
import { mkdtempSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { spawnProcess } from "@reefkv/node/testing"
import { startStandIn } from "../../../packages/backup/src/archive/testing/standIn.ts"
import { open } from "../../../packages/reefkv/src/index.ts"

/** Checks that a built command `reefkv` has the AWS SDK: it makes backups with a container's role and with a web identity. */
export const backUpWithRoles = async ([main, ...first]: ReadonlyArray<string>, parent: string): Promise<void> => {
  await using aws = startStandIn()
  const folder = mkdtempSync(join(parent, "role-"))
  const [data, token] = [join(folder, "db"), join(folder, "token")]
  await (await open(data)).close()
  writeFileSync(token, "made-up")
  const identity = {
    ...aws.env,
    AWS_ROLE_ARN: "arn:aws:iam::123456789012:role/backup",
    AWS_WEB_IDENTITY_TOKEN_FILE: token
  }
  for (const [name, env] of Object.entries({ container: aws.containerEnv, identity })) {
    const args = [...first, "ctl", "--data", data, "backup", `s3://backups/${name}`]
    const { code, lines } = await spawnProcess({ name, main, args, env }).awaitEnd()
    expect(code, JSON.stringify(lines)).toBe(0)
    expect([...aws.objects.keys()]).toContain(`${name}/manifest.json`)
  }
}
