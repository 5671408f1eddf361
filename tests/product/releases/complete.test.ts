/** Each release has its samples. The other tests open the archives that they find, and would not miss one. */
import { expect, test } from "bun:test"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import workspace from "../../../package.json" with { type: "json" }
import { releases } from "./archives.ts"
import { previousRelease } from "./checkout.ts"

/** The samples that each release adds. All later releases have them too. */
const newSamples = {
  "0.1": ["embedded-closed", "embedded-killed", "cluster-sqlite-stopped", "cluster-sqlite-killed"],
  "0.2": ["backups", "cluster-rocksdb-stopped", "cluster-rocksdb-killed"],
  "0.3": ["aged-closed", "aged-killed", "nodes-stopped", "nodes-killed"],
  "0.4": ["continuous-plain", "continuous-encrypted"],
  "0.5": ["handover"],
  "0.6": ["outbox"],
  "0.7": ["converted"],
  "0.8": ["checked"],
  "0.9": ["marked"],
  "0.10": ["references"],
  "0.13": ["unfinished"],
  "0.14": ["pending"]
}

test("every release before this one is listed", () => {
  const minor = Number(workspace.version.split(".")[1])
  const listed = Object.keys(releases)
  // At the commit of a release, its own samples may be there already.
  expect(listed.slice(0, minor - 1)).toEqual(Array.from({ length: minor - 1 }, (_, i) => `0.${i + 1}`))
  expect(releases[previousRelease.version]).toBe(previousRelease.commit)
})

test.each(Object.entries(releases))("%s has each sample that it can write", (version, commit) => {
  const versions = Object.keys(releases)
  const names = versions.slice(0, versions.indexOf(version) + 1).flatMap((one) => newSamples[one] ?? [])
  const saved = readdirSync(join(import.meta.dir, commit))
  expect(names.filter((name) => !saved.includes(`${name}.tar.gz`))).toEqual([])
})
