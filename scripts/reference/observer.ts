/**
 * Preloaded by observe.ts. Notes the first argument of three functions of the program, which runs unchanged, and writes what they
 * say when it ends. So the programs need no second entry for the reference.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { type CommandDoc, type Observed, observedVariable, type Parameter } from "./observe.ts"

/** What we read of Effect's commands. It has no public way to their help as data, or to defaults. */
interface Command {
  readonly name: string
  readonly alias: string | undefined
  readonly subcommands: ReadonlyArray<{ readonly commands: ReadonlyArray<Command> }>
  readonly config: { readonly flags: ReadonlyArray<Param>; readonly arguments: ReadonlyArray<Param> }
  buildHelpDoc(path: ReadonlyArray<string>): {
    readonly usage: string
    readonly description: string
    readonly flags: ReadonlyArray<Help>
    readonly args?: ReadonlyArray<Help>
    readonly examples?: CommandDoc["examples"]
  }
}
interface Help {
  readonly name: string
  readonly aliases?: ReadonlyArray<string>
  readonly type: string
  readonly required: boolean
}
/** Either it has a name, or it wraps another one. */
interface Param {
  readonly param?: Param
  readonly name?: string
  readonly description?: { readonly value?: string }
  readonly primitiveType?: { readonly choiceKeys?: ReadonlyArray<string> }
  parse(input: { flags: object; arguments: ReadonlyArray<string> }): unknown
}
interface Effects {
  runSyncExit(effect: unknown): { readonly value?: readonly [rest: unknown, value: unknown] }
}

const noted = new Map<string, Array<unknown>>()
Object.assign(globalThis, { notedArguments: noted })

const note = <Argument>(file: RegExp, name: string): ReadonlyArray<Argument> => {
  const calls: Array<Argument> = []
  noted.set(name, calls)
  const wrapper = `export const ${name} = (...all) => (notedArguments.get("${name}").push(all[0]), observed(...all)); const observed =`
  Bun.plugin({
    name,
    setup: (build) =>
      void build.onLoad({ filter: file }, ({ path }) => ({
        loader: "ts",
        contents: readFileSync(path, "utf8").replace(`export const ${name} =`, wrapper)
      }))
  })
  return calls
}

const programs = note<Command>(/\/runProcess\.ts$/, "runProcess")
const servers = note<{ bindings: ReadonlyArray<{ path: string }> }>(/\/GrpcServer\.ts$/, "makeGrpcServer")
const routes = note<ReadonlyArray<{ method: string; path: string }>>(/\/Routes\.ts$/, "routesHandler")

const { Effect }: { Effect: Effects } = await import(Bun.resolveSync("effect", dirname(Bun.main)))

const innermost = (param: Param): Param => (param.param === undefined ? param : innermost(param.param))

const parameterOf = ({ aliases = [], name, required, type }: Help, params: ReadonlyArray<Param>): Parameter => {
  const param = params.find((one) => innermost(one).name === name)
  if (param === undefined) throw new Error(`the parameter ${name} is in the help, but not in the command`)
  const { description, primitiveType } = innermost(param)
  const value = Effect.runSyncExit(param.parse({ flags: {}, arguments: [] })).value?.[1]
  return {
    name,
    aliases,
    type,
    // A flag that takes other values too lists its choices in place of a type.
    choices: primitiveType?.choiceKeys ?? (type.includes("|") ? type.split("|") : []),
    description: description?.value ?? "",
    // The help also calls a repeatable flag required, although it may be left out.
    isRequired: required && value === undefined,
    defaultText: typeof value === "string" || typeof value === "number" ? String(value) : ""
  }
}

const docsOf = (command: Command, parents: ReadonlyArray<string> = []): ReadonlyArray<CommandDoc> => {
  const path = [...parents, command.name]
  const { args = [], description, examples = [], flags, usage } = command.buildHelpDoc(path)
  const doc: CommandDoc = {
    path: path.join(" "),
    alias: command.alias,
    usage,
    description,
    arguments: args.map((help) => parameterOf(help, command.config.arguments)),
    flags: flags.map((help) => parameterOf(help, command.config.flags)),
    examples
  }
  return [doc, ...command.subcommands.flatMap(({ commands }) => commands.flatMap((one) => docsOf(one, path)))]
}

process.on("exit", () => {
  const observed: Observed = {
    commands: programs.flatMap((program) => docsOf(program)),
    grpcMethods: servers.flatMap(({ bindings }) => bindings.map(({ path }) => path)),
    routes: routes.flat().map(({ method, path }) => `${method} ${path}`)
  }
  writeFileSync(process.env[observedVariable] ?? "", JSON.stringify(observed))
})
