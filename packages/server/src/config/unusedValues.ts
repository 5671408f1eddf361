/** Finds configuration values that are valid but would not have the effect that the user expects. */
import { emptyProblem, isRefusedAsEmpty } from "./emptyValues.ts"

export interface Written {
  readonly text: string
  readonly where: string
  /** True if the value comes from a file. A default value there gets no warning, because the example files list every default. */
  readonly isInFile?: true
  readonly isFlag?: true
}

/** Keys that do nothing while another key is empty. */
const needs: Readonly<Record<string, string>> = {
  "backup.interval": "backup.to",
  "backup.keep": "backup.to",
  "backup.old-key-files": "backup.to",
  "backup.s3-endpoint": "backup.to",
  "backup.s3-region": "backup.to",
  "security.cert-end-warning": "security.cert-path"
}

export const unusedValues = (
  written: ReadonlyMap<string, Written>,
  defaults: ReadonlyMap<string, string>,
  hasBackupKey: boolean
): { readonly problems: ReadonlyArray<string>; readonly warnings: ReadonlyArray<string> } => {
  const problems: Array<string> = []
  const warnings: Array<string> = []
  // A list of empty items, as from `--peers "$A,$B"` with unset variables, is empty too.
  const textOf = (name: string): string =>
    written
      .get(name)
      ?.text.replace(/^[\s,]*$/, "")
      .trim() ?? ""
  for (const [name, { isFlag, isInFile, text, where }] of written) {
    const [subject, needed] = [`${name} (${where})`, needs[name]]
    // A file or an environment may be shared by servers that need the value, but a flag is meant for this one.
    const unused = isFlag ? problems : warnings
    if (name === "backup.key-file" && textOf(name) === "" && textOf("backup.to") !== "" && !hasBackupKey) {
      // An empty value in a file is only a warning. The file may be a copy of the example, but it may also come from a
      // template whose variable was unset.
      const list = isInFile && text === "" ? warnings : problems
      list.push(`${subject} is empty, so the archive would not be encrypted. Name a key file, or leave the setting out`)
    } else if (isInFile && text === defaults.get(name)) continue
    else if (textOf(name) === "") {
      if (!isInFile && isRefusedAsEmpty(name, "")) problems.push(emptyProblem(subject))
      else if (name.endsWith(".data-dir"))
        warnings.push(`${subject} is empty, so it names no data directory of its own`)
    } else if (needed !== undefined && textOf(needed) === "") unused.push(`${subject} is not used without ${needed}`)
    else if (name.startsWith("backup.s3-") && !/^s3:/i.test(textOf("backup.to"))) {
      unused.push(`${subject} is not used, because backup.to is a folder`)
    }
  }
  return { problems, warnings }
}
