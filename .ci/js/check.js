// Runs TypeScript's checker and ESLint on each of the report's scripts that exempt.txt does not list.
// It calls the compiler's API, because the tsc command also reports errors in the exempt files that others import.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import js from "@eslint/js";
import { ESLint } from "eslint";
import globals from "globals";
import { API, formatDiagnostics } from "typescript/sync";

const HERE = fileURLToPath(new URL(".", import.meta.url));
const ROOT = join(HERE, "../..");
const STATIC = join(ROOT, "tracekit/report/html/static");

function readExemptFiles() {
  const lines = readFileSync(join(HERE, "exempt.txt"), "utf8").split("\n");
  const names = lines.filter((line) => line && !line.startsWith("#"));
  return names.map((name) => join(STATIC, name));
}

/** An entry that outlives its file would exempt the next file of that name. */
function findStaleEntries(exempt, scripts) {
  const removed = exempt.filter((file) => !scripts.includes(file));
  return removed.map((file) => `${file} does not exist. Remove it from .ci/js/exempt.txt.\n`).join("");
}

function findTypeErrors(compiler, files, project) {
  const program = compiler.createProgram(files, project.options);
  const errors = [
    ...project.errors,
    ...program.getProgramDiagnostics(),
    ...program.getGlobalDiagnostics(),
    ...files.flatMap((file) => program.getSyntacticDiagnostics(file)),
    ...files.flatMap((file) => program.getSemanticDiagnostics(file)),
  ];
  return formatDiagnostics(errors, {
    getCanonicalFileName: (name) => name,
    getCurrentDirectory: () => ROOT,
    getNewLine: () => "\n",
  });
}

async function findLintErrors(files) {
  const settings = {
    languageOptions: { globals: globals.browser },
    // This comment would exempt a file without listing it.
    rules: { "no-warning-comments": ["error", { terms: ["@ts-nocheck"] }] },
  };
  const eslint = new ESLint({
    cwd: ROOT,
    overrideConfigFile: true,
    overrideConfig: [js.configs.recommended, settings],
    passOnNoPatterns: true,
  });
  const results = await eslint.lintFiles(files);
  const formatter = await eslint.loadFormatter();
  return formatter.format(results);
}

const compiler = new API({ cwd: ROOT });
const project = compiler.parseConfigFile(join(HERE, "tsconfig.json"));
const exempt = readExemptFiles();
const files = project.fileNames.filter((file) => !exempt.includes(file));

const staleEntries = findStaleEntries(exempt, project.fileNames);
const typeErrors = findTypeErrors(compiler, files, project);
compiler.close();
const lintErrors = await findLintErrors(files);

const problems = staleEntries + typeErrors + lintErrors;
if (problems) {
  console.error(problems);
  process.exitCode = 1;
} else {
  console.log(`No type or lint errors (${files.length} checked, ${exempt.length} exempt).`);
}
