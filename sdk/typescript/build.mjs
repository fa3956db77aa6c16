// Compiles src/ into dist/, unless dist/ is up to date. Types are checked by sdk/lint, not here.
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

const script = fileURLToPath(import.meta.url)
const at = (...names) => path.join(path.dirname(script), ...names)
const list = (directory) => fs.readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
  const name = path.join(directory, entry.name)
  return entry.isDirectory() ? list(name) : [name]
})

function compile(ts, entries, directory, module) {
  const program = ts.createProgram(entries.map((name) => at('src', name)), {
    target: ts.ScriptTarget.ES2022, module, moduleResolution: ts.ModuleResolutionKind.Node10,
    lib: ['lib.es2022.d.ts'], types: [], strict: true, noCheck: true, declaration: true,
    rootDir: at('src'), outDir: at('dist', directory),
  })
  const problems = [...program.getSyntacticDiagnostics(), ...program.emit().diagnostics]
  if (problems.length > 0) {
    throw new Error(ts.formatDiagnostics(problems, ts.createCompilerHost({})))
  }
}

const hash = createHash('sha256')
for (const name of [script, ...list(at('src')).sort()]) hash.update(fs.readFileSync(name))
const stamp = hash.digest('hex')
const stampFile = at('dist', '.stamp')

if (!fs.existsSync(stampFile) || fs.readFileSync(stampFile, 'utf8') !== stamp) {
  const ts = createRequire(script)('typescript')
  fs.rmSync(at('dist'), { recursive: true, force: true })
  compile(ts, ['index.ts', 'node.ts', 'testing.ts'], 'cjs', ts.ModuleKind.CommonJS)
  // Bundlers take this build through the condition `module`, for both `import` and `require`.
  compile(ts, ['index.ts', 'node.ts', 'testing.ts'], 'esm', ts.ModuleKind.ES2022)
  fs.writeFileSync(at('dist/esm/package.json'), '{ "type": "module", "sideEffects": false }\n')
  // On Node.js, `import` re-exports the CommonJS build, so that each error class exists once.
  for (const name of ['node', 'testing']) {
    for (const extension of ['mjs', 'd.mts']) {
      fs.writeFileSync(at('dist', `${name}.${extension}`), `export * from './cjs/${name}.js'\n`)
    }
  }
  fs.writeFileSync(stampFile, stamp)
}
