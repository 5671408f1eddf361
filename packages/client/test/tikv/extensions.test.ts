/** Keeps the tables of extensions complete. After a failure here, add the new name there, and send it only to ReefKV's servers. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { fullName } from "../../../wire/scripts/schema.ts"
import { ownEnumValues, ownFields, ownMethods } from "./extensions.ts"
import { protoFiles } from "./findExtensions.ts"

const kvproto = new Map(
  readFileSync(new URL("kvproto.txt", import.meta.url), "utf8")
    .split("\n")
    .map((line) => line.split(" "))
    .map(([name, ...members]) => [name, new Set(members)])
)
/** Between stores, and protocols that are not TiKV's or that the TypeScript client does not speak. */
const otherFiles = /^(eraftpb|raft_cmdpb|raft_serverpb|denokv|etcdserverpb|mvccpb|health|resource_manager)$/
const files = protoFiles.filter(({ module }) => !otherFiles.test(module))

const missing = <Type extends Parameters<typeof fullName>[0]>(
  types: ReadonlyArray<Type>,
  membersOf: (type: Type) => ReadonlyArray<readonly [string, number]>
) =>
  Object.fromEntries(
    types.flatMap((type) => {
      const known = kvproto.get(fullName(type))
      const own = known ? membersOf(type).filter(([name, number]) => !known.has(`${name}=${number}`)) : []
      return own.length === 0 ? [] : [[fullName(type), own.map(([name]) => name)]]
    })
  )

test("the table has every field that kvproto lacks", () => {
  const messages = files.flatMap((file) => file.messages)
  expect(missing(messages, (type) => type.fieldsArray.map(({ id, name }) => [name, id]))).toEqual(ownFields)
})

test("the table has every enum value that kvproto lacks", () => {
  const enums = files.flatMap((file) => file.enums)
  expect(missing(enums, ({ values }) => Object.entries(values))).toEqual(ownEnumValues)
})

test("the table has every method that kvproto lacks", () => {
  const paths = files
    .flatMap((file) => file.services)
    .flatMap((service) =>
      service.methodsArray
        .filter(({ name }) => !kvproto.get(fullName(service))?.has(name))
        .map(({ name }) => `/${fullName(service)}/${name}`)
    )
  expect(paths.sort()).toEqual(ownMethods)
})
