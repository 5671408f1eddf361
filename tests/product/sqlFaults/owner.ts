/** `owner.ts MODULE DIRECTORY` keeps the directory open with that version of the library, until it is killed. */
export const db = await (await import(process.argv[2]!)).open(process.argv[3])
console.log("open")
setInterval(() => {}, 60_000)
